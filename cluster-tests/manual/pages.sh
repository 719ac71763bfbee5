# shellcheck shell=bash disable=SC2034,SC2154
# The prerequisites of each manual page: nodes, indices, files, and values for its placeholders. The helper functions are in run.sh.

export LEADER=127.0.0.1:9200 FOLLOWER=127.0.0.1:9210 WITNESS=127.0.0.1:9220 SEED=127.0.0.1:9300 WITNESS_SEED=127.0.0.1:9320

secured() { start -E plugins.security.disabled=false && "$BINARY" health --ready; }

# Creates an index with every field that the search examples use, under every index name that they use.
examples() {
  local index
  request PUT /_template/examples '{"index_patterns": ["example", "books", "logs*", "visits"], "mappings": {"properties": {
    "title": {"type": "text", "fields": {"shingles": {"type": "text"}}}, "body": {"type": "text"}, "text": {"type": "text"},
    "first": {"type": "text"}, "last": {"type": "text"}, "brand": {"type": "keyword"}, "host": {"type": "keyword"},
    "level": {"type": "keyword"}, "team": {"type": "keyword"}, "tags": {"type": "keyword"}, "user": {"type": "keyword"},
    "id": {"type": "long"}, "size": {"type": "long"}, "sold": {"type": "long"}, "price": {"type": "double"},
    "location": {"type": "geo_point"}, "created": {"type": "date"}, "at": {"type": "date"}, "@timestamp": {"type": "date"},
    "name": {"type": "completion", "contexts": [{"name": "genre", "type": "category"}]},
    "kind": {"type": "join", "relations": {"question": "answer"}}}}}'
  for index in example books logs logs-old visits; do
    request PUT "/$index/_doc/1?refresh" '{"title": "The fox, an electric kettle and a hotel in Dune", "body": "a brown fox", "brand": "a",
      "host": "a", "level": "error", "id": 1, "size": 5, "sold": 1, "price": 9.5, "location": "52.5,13.4", "@timestamp": 0}'
  done
  request PUT '/people/_doc/7?refresh' '{"teams": ["a"]}'
}

# Simulates three hosts. The command that starts node b also starts c, each with a join token from the first node.
three_hosts() {
  hosts host-a host-b host-c
  tandem() {
    if [[ $* != *node.name=b* ]]; then
      as_typed "$@"
      return
    fi
    local token
    token=$("$BINARY" certs token)
    start "${@/#TOKEN/$token}" -E path.data=b
    token=$("$BINARY" certs token)
    set -- "${@/%=b/=c}"
    start "${@/#TOKEN/$token}" -E network.host=host-c -E path.data=c
  }
}

stop_nodes() {
  # shellcheck disable=SC2046
  kill $(jobs -p)
  wait
  rm -r data
}

case $PAGE in
  README.md | docs/start/quickstart.md)
    # Skipped: scripts/check/package-check.sh tests the installation, scripts/check/compose-check.sh the containers, and scripts/check.sh is the
    # caller of this script.
    cargo() { [[ $1 != run ]] || tandem "${@:3}"; }
    docker() { :; }
    values[scripts/compose.sh]=:
    values[scripts/check.sh]=:
    ;;
  docs/replication/protect.md)
    # The page starts its own clusters, and a reader is slower than their first election.
    before() {
      local one
      [[ $1 -eq 2 ]] || return 0
      for one in east:9200 west:9210 witness:9220; do "$BINARY" health --ready --data "${one%:*}" --url "https://localhost:${one#*:}"; done
    }
    ;;
  docs/start/configuration.md)
    three_hosts
    ;;
  docs/start/coming-from-opensearch.md)
    cluster old 9210
    "$BINARY" req PUT '/orders/_doc/1?refresh' --body '{"total": 5}' --url "$FOLLOWER"
    values[old.example.com:9200]=$FOLLOWER
    ;;
  docs/replication/push.md | docs/replication/rest-leaders.md)
    cluster old 9210
    for index in logs orders; do "$BINARY" req PUT "/$index/_doc/1" --body '{}' --url "$FOLLOWER"; done
    start -E cluster.remote.old.mode=rest -E "cluster.remote.old.url=http://$FOLLOWER"
    ;;
  docs/operate/operations.md)
    values[/mnt/backups]=$PWD/backups
    start -E path.repo="$PWD/backups"
    request PUT /orders '{"settings": {"number_of_replicas": 0}}'
    ;;
  docs/data/analysis-files.md)
    mkdir -p config/analysis
    echo "tv, television" > config/analysis/synonyms.txt
    start
    ;;
  docs/data/reindex.md)
    cluster old 9210
    "$BINARY" req PUT '/logs/_doc/9?refresh' --body '{}' --url "$FOLLOWER"
    start -E "reindex.remote.allowlist=$FOLLOWER"
    examples
    values[https://old.example.com:9200]=http://$FOLLOWER
    before() {
      [[ $1 -eq 2 ]] || return 0
      request POST '/logs/_bulk?refresh' "$(printf '{"index":{}}\n{}\n%.0s' {1..3000})" > /dev/null
      # The first request of the block gives the id for the others.
      eval "task=\$(${block%%$'\n'request*})"
      block=request${block#*$'\n'request}
      values[NODE:ID]=$(grep -Eo '[^"]+:[0-9]+' <<< "$task")
    }
    ;;
  docs/operate/archive.md)
    cluster east 9200 -E "path.repo=$PWD/repo"
    cluster west 9210 -E "path.repo=$PWD/repo"
    export TANDEM_URL=$LEADER
    ;;
  docs/operate/snapshots.md)
    values[/mnt/backups]=$PWD/backups
    tandem() {
      as_typed "$@"
      [[ $1 != -E ]] || request PUT /logs-1/_doc/1 '{}'
    }
    ;;
  docs/security/README.md | docs/security/first-start.md)
    three_hosts
    # curl asks for the password.
    curl() {
      local -A passwords=([ann]=blue-Tulip-47-river [admin]=$(< data/security/admin-password))
      command curl --fail --silent --show-error "$1" "$2" -u "$4:${passwords[$4]}" "$5"
    }
    before() {
      [[ $1 -ne 2 ]] || { stop_nodes && export OPENSEARCH_INITIAL_ADMIN_PASSWORD=blue-Tulip-47-river; }
      [[ $1 -ne 3 ]] || export TANDEM_URL=https://host-a:9200 TANDEM_CACERT=data/tls/ca.pem TANDEM_PASSWORD=$OPENSEARCH_INITIAL_ADMIN_PASSWORD
      [[ $1 -ne 3 ]] || "$BINARY" health --ready
    }
    ;;
  docs/security/tls.md)
    hosts east-1 west-1
    export OPENSEARCH_INITIAL_ADMIN_PASSWORD=blue-Tulip-47-river TANDEM_PASSWORD=blue-Tulip-47-river
    for name in east west; do cluster "$name" 9200 -E "network.host=$name-1"; done
    at() { "$BINARY" "${@:2}" --url "https://$1-1:9200" --cacert "$1/tls/ca.pem"; }
    tandem() {
      case $* in
        "remote invite") code=$(at east "$@") ;;
        "remote add east"*) at west "$@" --code "$code" ;;
        *) at east "$@" ;;
      esac
    }
    export TANDEM_URL=https://east-1:9200 TANDEM_CACERT=east/tls/ca.pem
    values[UUID-OF-WEST]=$(at west req GET / | awk -F'"' '/cluster_uuid/ { print $4 }')
    values['-----BEGIN CERTIFICATE-----\n...']=$(awk '{ printf "%s\\n", $0 }' west/tls/ca.pem)
    request PUT /_plugins/_security/api/roles/follow_logs '{}'
    ;;
  docs/security/users.md)
    secured
    values[/var/lib/tandem]=data
    echo blue-Tulip-47-river > password.txt
    before() {
      [[ $1 -ne 2 ]] || until "$BINARY" req GET / --quiet; do sleep 0.2; done
      [[ $1 -eq 3 ]] || return 0
      "$BINARY" security export config/opensearch-security
      cp -r config/opensearch-security dir
      cp dir/roles.yml data/tls/ca.pem .
      "$BINARY" certs client admin
      kill %%
      wait
      start -E plugins.security.authcz.admin_dn=CN=admin,OU=client,O=Tandem
    }
    ;;
  docs/operate/dashboards.md | docs/security/*)
    secured
    ;;
  docs/search/aggregations.md | docs/operate/logs.md | docs/search/README.md | docs/search/*)
    start
    examples
    ;;
  *)
    cluster east 9200 -E "path.repo=$PWD/repo"
    [[ $* != *FOLLOWER* ]] || cluster west 9210
    [[ $* != *WITNESS* ]] || cluster witness 9220
    export TANDEM_URL=$LEADER
    ;;
esac
