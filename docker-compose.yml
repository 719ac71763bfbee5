# A leader cluster and a follower cluster, three nodes each, with TLS and passwords. The first start builds the image from the sources.
# scripts/compose.sh instead reuses a binary that is built already, and says how to sign in.
#
#   docker-compose up -d          leader at https://127.0.0.1:9200 to 9202, follower at https://127.0.0.1:9210 to 9212
#   docker-compose exec leader-1 /tandem req GET /_cat/nodes
#   docker-compose down -v
#
# Volumes that an open cluster has used stay open until they are started with USED_VOLUMES=secure.
# See docs/reference/deployment/containers.md.
version: "3.7"

x-confined: &confined
  image: tandem:latest
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Runs before the nodes of a cluster, and gives their new volumes one certificate authority and one password.
x-init: &init
  <<: *confined
  command: ["certs", "init", "--used", "${USED_VOLUMES:-open}", "/volumes/1", "/volumes/2", "/volumes/3"]
  # It is root only to hand the volumes to the user of the nodes.
  cap_add: [CHOWN, DAC_OVERRIDE]
  network_mode: none

x-node: &node
  <<: *confined
  user: "1000:1000"
  pids_limit: 4096
  healthcheck:
    test: ["CMD", "/tandem", "health", "--ready", "--timeout", "5s"]
    interval: 5s
    timeout: 10s
    retries: 15
  stop_grace_period: 30s
  restart: unless-stopped

x-leader: &leader-node
  <<: *node
  depends_on:
    leader-init: {condition: service_completed_successfully}

x-follower: &follower-node
  <<: *node
  depends_on:
    follower-init: {condition: service_completed_successfully}

services:
  # This service builds the image for all of them.
  leader-init:
    <<: *init
    build:
      context: .
      args:
        RUST_IMAGE: ${TANDEM_RUST_IMAGE:-rust:1-bookworm}
        PROFILE: ${TANDEM_PROFILE:-release}
    volumes: ["leader-1-data:/volumes/1", "leader-2-data:/volumes/2", "leader-3-data:/volumes/3"]

  follower-init:
    <<: *init
    volumes: ["follower-1-data:/volumes/1", "follower-2-data:/volumes/2", "follower-3-data:/volumes/3"]

  leader-1:
    <<: *leader-node
    environment: &leader
      cluster.name: leader-east
      node.name: leader-1
      network.host: 0.0.0.0
      discovery.seed_hosts: leader-1,leader-2,leader-3
      cluster.initial_cluster_manager_nodes: leader-1,leader-2,leader-3
    volumes: ["leader-1-data:/data"]
    ports: ["127.0.0.1:9200:9200"]

  leader-2:
    <<: *leader-node
    environment:
      <<: *leader
      node.name: leader-2
    volumes: ["leader-2-data:/data"]
    ports: ["127.0.0.1:9201:9200"]

  leader-3:
    <<: *leader-node
    environment:
      <<: *leader
      node.name: leader-3
    volumes: ["leader-3-data:/data"]
    ports: ["127.0.0.1:9202:9200"]

  follower-1:
    <<: *follower-node
    environment: &follower
      cluster.name: follower-west
      node.name: follower-1
      network.host: 0.0.0.0
      discovery.seed_hosts: follower-1,follower-2,follower-3
      cluster.initial_cluster_manager_nodes: follower-1,follower-2,follower-3
    volumes: ["follower-1-data:/data"]
    ports: ["127.0.0.1:9210:9200"]

  follower-2:
    <<: *follower-node
    environment:
      <<: *follower
      node.name: follower-2
    volumes: ["follower-2-data:/data"]
    ports: ["127.0.0.1:9211:9200"]

  follower-3:
    <<: *follower-node
    environment:
      <<: *follower
      node.name: follower-3
    volumes: ["follower-3-data:/data"]
    ports: ["127.0.0.1:9212:9200"]

volumes:
  leader-1-data:
  leader-2-data:
  leader-3-data:
  follower-1-data:
  follower-2-data:
  follower-3-data:
