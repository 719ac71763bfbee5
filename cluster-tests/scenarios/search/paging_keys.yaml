about: Keys that a client sends back to get the next page.

indices: [paging-keys]

differences:
  - {name: shard-doc, why: OpenSearch 3.1 has no _shard_doc.}
  - {name: unreadable-after-key, why: OpenSearch returns the same page forever.}

before:
  - {do: PUT /paging-keys, body: {settings: {number_of_shards: 3}, mappings: {properties: {d: {type: date}}}}, status: 200}
  - do: POST /paging-keys/_bulk?refresh=true
    lines: [{index: {_id: '1'}}, {d: '2021-03-04'}, {index: {_id: '2'}}, {d: '2021-03-05'}, {index: {_id: '5'}}, {d: '2021-03-06'}]
    status: 200

scenarios:
  - name: _shard_doc does not repeat across shards
    steps:
      - {do: 'POST /paging-keys/_search/point_in_time?keep_alive=1m', status: 200, capture: {id: pit_id}}
      - do: POST /_search
        body: {pit: {id: '${id}'}, sort: [_shard_doc], search_after: [0]}
        differs: {name: shard-doc, tandem: {status: 200, length: {hits.hits: 2}, match: {hits.hits.0.sort: [1099511627776]}}, opensearch: {status: 400}}
      - do: POST /_search
        body: {pit: {id: '${id}'}, sort: [{_shard_doc: desc}], search_after: [1099511627776]}
        differs: {name: shard-doc, tandem: {status: 200, length: {hits.hits: 1}, match: {hits.hits.0.sort: [0]}}, opensearch: {status: 400}}
      - {do: DELETE /_search/point_in_time, body: {pit_id: ['${id}']}, status: 200}

  - name: a composite key that does not read back is refused
    steps:
      - do: POST /paging-keys/_search?size=0
        body: {aggs: {c: {composite: {after: {d: 2021-03}, sources: [{d: {date_histogram: {field: d, calendar_interval: day, format: yyyy-MM}}}]}}}}
        differs: {name: unreadable-after-key, tandem: {status: 400}, opensearch: {status: 200, match: {aggregations.c.after_key.d: 2021-03}}}
      - do: POST /paging-keys/_search?size=0
        body: {aggs: {c: {composite: {after: {d: 2021-02}, sources: [{d: {date_histogram: {field: d, calendar_interval: month, format: yyyy-MM}}}]}}}}
        status: 200
        length: {aggregations.c.buckets: 1}
