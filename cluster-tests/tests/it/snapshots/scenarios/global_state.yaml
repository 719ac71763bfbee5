about: Restoring the global state, which replaces that of the cluster. The node needs a `path.repo`.

settings: [search.max_buckets]

scenarios:
  - name: settings, templates, scripts and pipelines come back only on request
    steps:
      - {do: PUT /_snapshot/snapshots-global, body: {type: fs, settings: {location: snapshots-global}}, status: 200}
      - {do: PUT /_cluster/settings, body: {persistent: {search.max_buckets: 77}}, status: 200}
      - {do: PUT /_index_template/snapshots-t, body: {index_patterns: [snapshots-t]}, status: 200}
      - {do: PUT /_scripts/snapshots-s, body: {script: {lang: painless, source: '1'}}, status: 200}
      - {do: PUT /_ingest/pipeline/snapshots-i, body: {processors: []}, status: 200}
      - {do: PUT /_search/pipeline/snapshots-p, body: {request_processors: []}, status: 200}
      - {do: PUT /_snapshot/snapshots-global/s?wait_for_completion=true, body: {indices: 'nothing*'}, status: 200, match: {snapshot.indices: []}}
      - {do: PUT /_cluster/settings, body: {persistent: {search.max_buckets: 88}}, status: 200}
      - {do: DELETE /_index_template/snapshots-t, status: 200}
      - {do: DELETE /_scripts/snapshots-s, status: 200}
      - {do: DELETE /_ingest/pipeline/snapshots-i, status: 200}
      - {do: DELETE /_search/pipeline/snapshots-p, status: 200}
      - {do: POST /_snapshot/snapshots-global/s/_restore, status: 200}
      - {do: GET /_scripts/snapshots-s, status: 404}
      - {do: POST /_snapshot/snapshots-global/s/_restore, body: {include_global_state: true}, status: 200}
      - {do: GET /_cluster/settings, status: 200, match: {persistent.search.max_buckets: '77'}}
      - {do: DELETE /_index_template/snapshots-t, status: 200}
      - {do: DELETE /_scripts/snapshots-s, status: 200}
      - {do: DELETE /_ingest/pipeline/snapshots-i, status: 200}
      - {do: DELETE /_search/pipeline/snapshots-p, status: 200}
      - {do: DELETE /_snapshot/snapshots-global/s, status: 200}
      - {do: DELETE /_snapshot/snapshots-global, status: 200}
