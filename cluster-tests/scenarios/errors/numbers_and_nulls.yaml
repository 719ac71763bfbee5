about: Whole numbers with a fraction, and nulls, as programs send them.

indices: [loose-a, loose-b]

before:
  - do: PUT /loose-a
    body:
      settings: {number_of_replicas: 0, analysis: {normalizer: {plain: {filter: null}}}}
      mappings: {properties: {day: {type: date}, k: {type: keyword, normalizer: plain}, o: {type: null, properties: {x: {type: long}}}}}
    status: 200
  - do: POST /loose-a/_bulk?refresh=true
    lines: [{index: {_id: '1'}}, {day: '2024-03-05T12:00:00Z', a: 1, b: 2}, {index: {_id: '2'}}, {day: '2024-03-05T13:00:00Z', a: 2}]
    status: 200

scenarios:
  - name: a null counts as left out
    steps:
      - {do: GET /loose-a/_mapping, status: 200, match: {loose-a.mappings.properties.o.properties.x.type: long, loose-a.mappings.properties.k.normalizer: plain}}
      - {do: POST /loose-a/_search, body: {size: 0, aggs: {m: {matrix_stats: {fields: [a, b], missing: {b: null}}}}}, status: 200}
      - {do: POST /loose-a/_search, body: {sort: [{b: {missing: null}}]}, status: 200, match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}}
      - {do: POST /loose-a/_msearch, lines: [null, {}], status: 200, match: {responses.0.hits.total.value: 2}}
      - {do: PUT /loose-a/_mapping, body: {properties: {t: {type: text, similarity: null, index_prefixes: null}}}, status: 200}
      - {do: GET /loose-a/_mapping, status: 200, match: {loose-a.mappings.properties.t.type: text}}

  - name: a boost in the object form of indices_boost may be a string
    steps:
      - {do: POST /loose-a/_search, body: {indices_boost: {loose-a: '2'}}, status: 200, match: {hits.max_score: 2.0}}

  - name: the numbers of templates may have a fraction
    steps:
      - {do: PUT /_index_template/loose, body: {index_patterns: [loose-none-*], priority: 7.0, version: 3.0}, status: 200}
      - {do: GET /_index_template/loose, status: 200, match: {index_templates.0.index_template.priority: 7, index_templates.0.index_template.version: 3}}
      - {do: DELETE /_index_template/loose, status: 200}
      - {do: PUT /_template/loose, body: {index_patterns: [loose-none-*], order: 1.0}, status: 200}
      - {do: GET /_template/loose, status: 200, match: {loose.order: 1}}
      - {do: DELETE /_template/loose, status: 200}

  - name: so may those of writes
    steps:
      - {do: POST /_reindex, body: {max_docs: 1.0, source: {index: loose-a}, dest: {index: loose-b}}, status: 200, match: {created: 1}}
      - {do: POST /loose-a/_update/1, body: {doc: {a: 3}, if_seq_no: 0.0, if_primary_term: 1.0}, status: 200, match: {result: updated}}

  - name: so may the number of a shard
    steps:
      - {do: POST /_cluster/allocation/explain, body: {index: loose-a, shard: 0.0, primary: true}, status: 200, match: {shard: 0}}

  - name: so may the offset, interval and time zone of a date histogram
    steps:
      - do: POST /loose-a/_search
        body:
          size: 0
          aggs:
            offset: {date_histogram: {field: day, calendar_interval: day, offset: 3600000.0}}
            interval: {date_histogram: {field: day, interval: 86400000.0}}
            zone: {date_histogram: {field: day, calendar_interval: day, time_zone: 2.0}}
        status: 200
        match:
          aggregations.offset.buckets.0.key: 1709600400000
          aggregations.interval.buckets.0.key: 1709596800000
          aggregations.zone.buckets.0.key: 1709589600000
