# Adds a witness to the clusters of docker-compose.yml, and makes the follower a standby of the whole leader that takes over by itself.
# `scripts/compose.sh --protected` starts it, or:
#
#   docker-compose -p tandem-protected -f docker-compose.yml -f docker-compose.protected.yml up -d
#
# The project name gives it volumes of its own. It has the ports of the plain clusters, and the witness at https://127.0.0.1:9220.
version: "3.7"

x-confined: &confined
  image: tandem:latest
  pull_policy: never
  user: "1000:1000"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # It makes its own certificate authority and password at its first start.
  witness:
    <<: *confined
    command: ["witness"]
    environment:
      node.name: witness
      network.host: 0.0.0.0
    pids_limit: 4096
    healthcheck:
      test: ["CMD", "/tandem", "health", "--ready", "--timeout", "5s"]
      interval: 5s
      timeout: 10s
      retries: 15
    stop_grace_period: 30s
    restart: unless-stopped
    volumes: ["witness-data:/data"]
    ports: ["127.0.0.1:9220:9200"]

  # Runs once at each `up`, and changes nothing in clusters that are protected. The seeds are names, since addresses change with restarts.
  protect:
    <<: *confined
    command:
      - protect
      - https://leader-1:9200
      - https://follower-1:9200
      - --witness=https://witness:9200
      - --without-standby=${WITHOUT_STANDBY:-continue}
      - --leader-data=/volumes/leader
      - --standby-data=/volumes/follower
      - --witness-data=/volumes/witness
      - --leader-seeds=leader-1:9300,leader-2:9300,leader-3:9300
      - --standby-seeds=follower-1:9300,follower-2:9300,follower-3:9300
      - --witness-seeds=witness:9300
      - --ca-out=/data/tandem-ca.pem
    volumes:
      - leader-1-data:/volumes/leader:ro
      - follower-1-data:/volumes/follower:ro
      - witness-data:/volumes/witness:ro
      - clients:/data
    depends_on:
      leader-1: {condition: service_healthy}
      follower-1: {condition: service_healthy}
      witness: {condition: service_healthy}

volumes:
  witness-data:
  clients:
