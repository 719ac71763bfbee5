about: Programs send nulls, capitals, defaults, and numbers as strings.

indices: [lenient]

before:
  - do: PUT /lenient
    body: {mappings: {properties: {t: {type: text}, k: {type: keyword}, n: {type: long}, day: {type: date}, at: {type: geo_point}, o: {type: nested}}}}
    status: 200
  - do: POST /lenient/_bulk?refresh=true
    lines:
      - {index: {_id: a, _source: null}}
      - {t: red fox, k: x, n: 1, day: '2024-01-01', at: [0, 0], o: {}}
      - {index: {_id: b, version: 7.0, version_type: external}}
      - {t: blue fox, k: y, n: 2, day: '2024-01-02', at: [1, 1]}
    status: 200
    match: {errors: false, items.1.index._version: 7}

scenarios:
  - name: an option of a query that is null is not set
    steps:
      - {do: GET /lenient/_count, body: {query: {bool: {should: [{term: {n: 1}}], minimum_should_match: null}}}, status: 200, match: {count: 1}}
      - {do: GET /lenient/_count, body: {query: {common: {t: {query: red, minimum_should_match: null, boost: null}}}}, status: 200, match: {count: 1}}
      - {do: GET /lenient/_count, body: {query: {nested: {path: o, query: {match_all: {}}, score_mode: null, inner_hits: null, boost: null}}}, status: 200, match: {count: 1}}
      - {do: GET /lenient/_count, body: {query: {geo_distance: {at: [0, 0], distance: 1km, distance_type: null, ignore_unmapped: null}}}, status: 200, match: {count: 1}}
      - {do: GET /lenient/_search, body: {sort: {_geo_distance: {at: [1, 1], unit: null, order: null, mode: null}}}, status: 200, match: {hits.hits.0._id: b}}

  - name: the defaults that the high-level Java client writes out are taken
    steps:
      - do: GET /lenient/_search
        body: {aggregations: {a: {auto_date_histogram: {field: day, buckets: 2, minimum_interval: null}}}}
        status: 200
        length: {aggregations.a.buckets: 2}
      - do: GET /lenient/_search
        body: {aggregations: {a: {terms: {field: k}, aggregations: {s: {bucket_sort: {sort: [], from: 1, gap_policy: SKIP}}}}}}
        status: 200
        match: {aggregations.a.buckets: [{key: y, doc_count: 1}]}
      - {do: GET /lenient/_count, body: {query: {multi_match: {query: re, fields: [t], type: bool_prefix, slop: 0}}}, status: 200, match: {count: 1}}

  - name: aggregations take capitals, nulls and numbers in quotes
    steps:
      - do: GET /lenient/_search
        body:
          aggs:
            distinct: {cardinality: {field: k, execution_hint: DIRECT}}
            pages: {composite: {sources: [{k: {terms: {field: k, missing_bucket: true, missing_order: LAST}}}]}}
            mean: {weighted_avg: {value: {field: n, missing: null}, weight: {field: n}}}
            steps: {histogram: {field: n, interval: 1, extended_bounds: {min: '0', max: '3'}}}
            part: {terms: {field: k, include: {partition: '0', num_partitions: '1'}}}
        status: 200
        match: {aggregations.distinct.value: 2}
        length: {aggregations.pages.buckets: 2, aggregations.steps.buckets: 4, aggregations.part.buckets: 2}

  - name: points, ranges and gaps take nulls and extra keys
    steps:
      - {do: GET /lenient/_count, body: {query: {geo_distance: {at: {lat: null, lon: null, geohash: s00000000}, distance: 1km}}}, status: 200, match: {count: 1}}
      - do: GET /lenient/_count
        body: {query: {span_near: {clauses: [{span_term: {t: red}}, {span_gap: {t: null}}, {span_term: {t: fox}}]}}}
        status: 200
      - do: GET /lenient/_search
        body:
          aggs:
            near: {geo_distance: {field: at, origin: {lat: 0, lon: 0, name: home}, ranges: [{key: null, to: 10}]}}
            high: {range: {field: n, ranges: [null, {from: 2}]}}
        status: 200
        match: {aggregations.near.buckets.0.key: '*-10.0', aggregations.near.buckets.0.doc_count: 1, aggregations.high.buckets.0.doc_count: 1}

  - name: archived settings can be removed, and index settings by a pattern
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {archived.some.setting: null}}, status: 200}
      - {do: PUT /lenient/_settings, body: {index.max_result_window: 5}, status: 200}
      - {do: PUT /lenient/_settings, body: {index.max_*: null}, status: 200}
      - {do: GET /lenient/_settings, status: 200, absent: [lenient.settings.index.max_result_window]}
      - {do: POST /lenient/_close, status: 200}
      - {do: PUT /lenient/_settings, body: {archived.index.some: null}, status: 200}
      - {do: PUT /lenient/_settings, body: {archived.*: null}, status: 200}
