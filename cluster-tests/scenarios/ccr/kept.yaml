about: A rule keeps the leader's pipelines and scripts, and a promotion names those that are missing.

needs_follower: true
indices: [kept-one]
follower_indices: [kept-one]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}

scenarios:
  - name: a change of a kept pipeline arrives, and one that no rule names is lacking
    steps:
      - {do: PUT /_ingest/pipeline/kept-in, body: {description: first, processors: []}, status: 200}
      - {do: PUT /_scripts/kept-script, body: {script: {lang: painless, source: '1'}}, status: 200}
      - {do: PUT /kept-one, body: {settings: {number_of_replicas: 0, default_pipeline: kept-in, final_pipeline: kept-out}}, status: 200}
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: kept, pattern: kept-*, pipelines: [1]}, status: 400}
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: kept, pattern: kept-*, pipelines: kept-in, scripts: ['kept-*']}, status: 200}
      - {do: GET /_plugins/_replication/_autofollow, on: follower, status: 200, match: {rules.0.pipelines: [kept-in], rules.0.scripts: ['kept-*']}, absent: [rules.0.policies]}
      - {do: GET /_plugins/_replication/kept-one/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING}}
      - {do: PUT /_ingest/pipeline/kept-in, body: {description: second, processors: []}, status: 200}
      - {do: GET /_ingest/pipeline/kept-in, on: follower, within_seconds: 10, status: 200, match: {kept-in.description: second}}
      - {do: DELETE /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: kept}, status: 200}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: kept-*}, status: 200, match: {indices.kept-one.lacks: {pipelines: [kept-out]}}}
      - {do: DELETE /kept-one, status: 200}
      - {do: DELETE /kept-one, on: follower, status: 200}
      - {do: DELETE /_ingest/pipeline/kept-in, status: 200}
      - {do: DELETE /_ingest/pipeline/kept-in, on: follower, status: 200}
      - {do: DELETE /_scripts/kept-script, status: 200}
      - {do: DELETE /_scripts/kept-script, on: follower, status: 200}
