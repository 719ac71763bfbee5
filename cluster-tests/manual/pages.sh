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
    "tokens": {"type": "rank_features"}, "kind": {"type": "join", "relations": {"question": "answer"}}}}}'
  for index in example books logs logs-old visits; do
    request PUT "/$index/_doc/1?refresh" '{"title": "The fox, an electric kettle and a hotel in Dune", "body": "a brown fox", "brand": "a",
      "host": "a", "level": "error", "id": 1, "size": 5, "sold": 1, "price": 9.5, "location": "52.5,13.4", "@timestamp": 0}'
  done
  request PUT '/people/_doc/7?refresh' '{"teams": ["a"]}'
}

# Simulates the hosts of the cluster east. Node a has the default data directory, and each other node one of its name.
east_hosts() {
  hosts host-a host-b host-c host-d
  echo blue-Tulip-47-river > admin.password
  tandem() {
    if [[ $* =~ node.name=([b-d]) ]]; then
      start "$@" -E "path.data=${BASH_REMATCH[1]}"
    else
      as_typed "$@"
    fi
  }
}

# sites NAME...: starts secured clusters with the hosts, the contexts and the document of docs/guide/protect.md.
sites() {
  local name
  hosts "${@/%/-1}"
  for name; do cluster "$name" 9200 -E "network.host=$name-1"; done
  for name; do
    "$BINARY" health --ready --data "$name" --url "https://$name-1:9200"
    "$BINARY" context set "$name" --data "$name" --url "https://$name-1:9200"
  done
  "$BINARY" req PUT /orders/_doc/1 --body '{"total": 12}' --context east
}

case $PAGE in
  README.md | docs/guide/quickstart.md)
    # Skipped: scripts/check/package-check.sh tests the installation, scripts/check/compose-check.sh the containers, and scripts/check.sh is the
    # caller of this script.
    cargo() { [[ $1 != run ]] || tandem "${@:3}"; }
    docker() { :; }
    values[scripts/compose.sh]=:
    values[scripts/check.sh]=:
    ;;
  docs/guide/protect.md)
    hosts east-1 west-1 witness-1
    scp() { cp "${1#*:}" "$2"; }
    # The page starts its own clusters, and a reader is slower than their first election.
    before() {
      local name
      [[ $1 -eq 2 ]] || return 0
      for name in east west witness; do "$BINARY" health --ready --data "$name" --url "https://$name-1:9200"; done
    }
    ;;
  docs/guide/clients.md | docs/guide/drills.md)
    sites east west
    "$BINARY" protect east west --without-standby continue
    ;;
  docs/guide/change-protection.md)
    sites east west witness
    "$BINARY" protect east west --witness witness --without-standby continue
    ;;
  docs/guide/failback.md)
    # Without a witness, both clusters take writes after a failover.
    sites east west
    "$BINARY" protect east west --async
    "$BINARY" replication promote --group standby --yes --context west
    "$BINARY" req PUT /orders/_doc/1 --body '{"total": 13}' --context east
    "$BINARY" req PUT /orders/_doc/2 --body '{"total": 30}' --context east
    "$BINARY" req PUT /orders/_doc/1 --body '{"total": 14}' --context west
    ;;
  docs/guide/cluster.md)
    east_hosts
    ;;
  docs/guide/scaling.md)
    east_hosts
    export TANDEM_URL=https://host-a:9200 TANDEM_CACERT=data/tls/ca.pem TANDEM_PASSWORD=blue-Tulip-47-river
    for name in a b c; do
      OPENSEARCH_INITIAL_ADMIN_PASSWORD=$TANDEM_PASSWORD tandem -E "node.name=$name" -E "network.host=host-$name" -E cluster.name=east \
        -E discovery.seed_hosts=host-a,host-b,host-c -E cluster.initial_cluster_manager_nodes=a,b,c
    done
    "$BINARY" health --ready
    before() {
      case $1 in
        2) request GET '/_cluster/health?wait_for_nodes=4' && request PUT '/orders?wait_for_active_shards=all' '{"settings": {"number_of_shards": 2}}' ;;
        4) kill %% ;;
      esac
    }
    ;;
  docs/guide/from-opensearch.md)
    cluster old 9210
    "$BINARY" req PUT '/orders/_doc/1?refresh' --body '{"total": 5}' --url "$FOLLOWER"
    values[old.example.com:9200]=$FOLLOWER
    # After the rollback, the reader repeats the copy and the cutover.
    before() { [[ $block != *finish* ]] || { tandem migrate start --wait && tandem migrate cutover --yes; }; }
    ;;
  docs/reference/replication/push.md | docs/reference/replication/rest-leaders.md)
    cluster old 9210
    for index in logs orders; do "$BINARY" req PUT "/$index/_doc/1" --body '{}' --url "$FOLLOWER"; done
    start -E cluster.remote.old.mode=rest -E "cluster.remote.old.url=http://$FOLLOWER"
    ;;
  docs/guide/monitoring.md)
    secured
    request PUT /orders/_doc/1 '{}'
    ;;
  docs/reference/data/analysis-files.md)
    mkdir -p config/analysis
    echo "tv, television" > config/analysis/synonyms.txt
    start
    ;;
  docs/reference/data/reindex.md)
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
  docs/guide/backup.md)
    NEW=$FOLLOWER
    cluster east 9200 -E "path.repo=$PWD/repo"
    cluster west 9210 -E "path.repo=$PWD/repo"
    export TANDEM_URL=$LEADER
    ;;
  docs/guide/snapshots.md)
    values[/mnt/backups]=$PWD/backups
    before() { [[ $1 -ne 2 ]] || request PUT /orders/_doc/1 '{}'; }
    ;;
  docs/guide/tls.md)
    hosts host-a
    before() { [[ $1 -ne 2 ]] || "$BINARY" health --ready; }
    ;;
  docs/guide/users.md | docs/guide/console.md)
    secured
    values[/var/lib/tandem]=data
    ;;
  docs/reference/security/tls-configuration.md)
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
  docs/reference/security/security-api.md)
    secured
    echo blue-Tulip-47-river > password.txt
    before() {
      "$BINARY" security export config/opensearch-security
      cp -r config/opensearch-security dir
      cp dir/roles.yml data/tls/ca.pem .
      "$BINARY" certs client admin
      kill %%
      wait
      start -E plugins.security.authcz.admin_dn=CN=admin,OU=client,O=Tandem
    }
    ;;
  docs/reference/security/sign-in.md)
    secured
    # The node fetches the provider's keys at once, and must not leave the machine for that.
    export ISSUER=https://$LEADER/realms/staff
    ;;
  docs/reference/operations/dashboards.md | docs/reference/security/*)
    secured
    ;;
  docs/reference/search/aggregations.md | docs/reference/operations/logs.md | docs/reference/search/README.md | docs/reference/search/*)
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
