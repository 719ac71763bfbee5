about: The aggregations that dashboards send.

indices: [dash-a]

before:
  - do: PUT /dash-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          '@timestamp': {type: date}
          host: {type: keyword}
          status: {type: integer}
          bytes: {type: long}
          message: {type: text, fields: {keyword: {type: keyword, ignore_above: 256}}}
          agent: {type: text}
    status: 200
  - do: POST /dash-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {'@timestamp': '2024-05-01T10:00:05Z', host: web-1, status: 200, bytes: 100, message: GET /}
      - {index: {_id: '2'}}
      - {'@timestamp': '2024-05-01T10:00:15Z', host: web-2, status: 200, bytes: 300, message: GET /a}
      - {index: {_id: '3'}}
      - {'@timestamp': '2024-05-01T10:01:10Z', host: web-1, status: 500, bytes: 50, message: GET /b}
      - {index: {_id: '4'}}
      - {'@timestamp': '2024-05-01T10:02:40Z', host: web-1, status: 404, bytes: 10, message: GET /}
      - {index: {_id: '5'}}
      - {'@timestamp': '2024-05-01T10:02:41Z', host: db-1, status: 200, bytes: 1000, message: SELECT}
    status: 200
    match: {errors: false}

scenarios:
  - name: documents over time, with their fields
    steps:
      - do: POST /dash-a/_search
        body:
          version: true
          size: 2
          sort: [{'@timestamp': {order: desc, unmapped_type: boolean}}]
          aggs: {'2': {date_histogram: {field: '@timestamp', fixed_interval: '30s', time_zone: Europe/Berlin, min_doc_count: 1}}}
          stored_fields: ['*']
          script_fields: {}
          docvalue_fields: [{field: '@timestamp', format: date_time}]
          _source: {excludes: []}
          query:
            bool:
              must: []
              filter: [{match_all: {}}, {range: {'@timestamp': {gte: '2024-05-01T10:00:00.000Z', lte: '2024-05-01T10:15:00.000Z', format: strict_date_optional_time}}}]
              should: []
              must_not: []
          highlight: {pre_tags: ['@highlighted-field@'], post_tags: ['@/highlighted-field@'], fields: {'*': {}}, fragment_size: 2147483647}
        status: 200
        match:
          hits.total.value: 5
          hits.hits.0.fields: {'@timestamp': ['2024-05-01T10:02:41.000Z']}
          aggregations.2:
            buckets:
              - {key_as_string: '2024-05-01T12:00:00.000+02:00', key: 1714557600000, doc_count: 2}
              - {key_as_string: '2024-05-01T12:01:00.000+02:00', key: 1714557660000, doc_count: 1}
              - {key_as_string: '2024-05-01T12:02:30.000+02:00', key: 1714557750000, doc_count: 2}

  - name: a table of terms, ordered by a metric
    steps:
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            '2':
              terms: {field: host, order: {'1': desc}, size: 5}
              aggs: {'1': {sum: {field: bytes}}, '3': {terms: {field: status, order: {_count: desc}, size: 5}, aggs: {'1': {sum: {field: bytes}}}}}
        status: 200
        match:
          aggregations.2:
            doc_count_error_upper_bound: 0
            sum_other_doc_count: 0
            buckets:
              - key: db-1
                doc_count: 1
                '1': {value: 1000}
                '3': {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: 200, doc_count: 1, '1': {value: 1000}}]}
              - key: web-2
                doc_count: 1
                '1': {value: 300}
                '3': {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: 200, doc_count: 1, '1': {value: 300}}]}
              - key: web-1
                doc_count: 3
                '1': {value: 160}
                '3':
                  doc_count_error_upper_bound: 0
                  sum_other_doc_count: 0
                  buckets: [{key: 200, doc_count: 1, '1': {value: 100}}, {key: 404, doc_count: 1, '1': {value: 10}}, {key: 500, doc_count: 1, '1': {value: 50}}]
      - do: POST /dash-a/_search
        body: {size: 0, aggs: {'2': {terms: {field: host, order: {'1.50': desc}, size: 5}, aggs: {'1': {percentiles: {field: bytes, percents: [50], keyed: false}}}}}}
        status: 200
        match:
          aggregations.2:
            doc_count_error_upper_bound: 0
            sum_other_doc_count: 0
            buckets:
              - {key: db-1, doc_count: 1, '1': {values: [{key: 50, value: 1000}]}}
              - {key: web-2, doc_count: 1, '1': {values: [{key: 50, value: 300}]}}
              - {key: web-1, doc_count: 3, '1': {values: [{key: 50, value: 50}]}}
      - do: POST /dash-a/_search
        body: {size: 0, aggs: {'2': {terms: {field: host, order: {'1.std_deviation': desc}, size: 1}, aggs: {'1': {extended_stats: {field: bytes}}}}}}
        status: 200
        match: {aggregations.2.buckets.0.key: web-1}
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            '2': {terms: {field: host, order: {_key: desc}, size: 1, missing: __missing__}}
            other-filter:
              filters: {filters: {'': {bool: {must: [], filter: [{exists: {field: host}}], should: [], must_not: [{match_phrase: {host: {query: web-2}}}]}}}}
              aggs: {'3': {terms: {field: status}}}
        status: 200
        match:
          aggregations.other-filter:
            buckets:
              '':
                doc_count: 4
                '3': {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: 200, doc_count: 2}, {key: 404, doc_count: 1}, {key: 500, doc_count: 1}]}
          aggregations.2: {doc_count_error_upper_bound: 0, sum_other_doc_count: 4, buckets: [{key: web-2, doc_count: 1}]}

  - name: queries as columns
    steps:
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            '2':
              filters:
                filters:
                  status:200: {query_string: {query: status:200, analyze_wildcard: true, time_zone: Europe/Berlin}}
                  status:>=400: {query_string: {query: status:>=400, analyze_wildcard: true, time_zone: Europe/Berlin}}
              aggs: {'1': {cardinality: {field: host}}}
        status: 200
        match: {aggregations.2: {buckets: {status:200: {doc_count: 3, '1': {value: 3}}, status:>=400: {doc_count: 2, '1': {value: 1}}}}}

  - name: the best bucket, and the growth from one to the next
    steps:
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            '1': {max_bucket: {buckets_path: '1-bucket>1-metric'}}
            '1-bucket': {date_histogram: {field: '@timestamp', fixed_interval: '1m', time_zone: UTC, min_doc_count: 1}, aggs: {'1-metric': {sum: {field: bytes}}}}
        status: 200
        match: {aggregations.1: {value: 1010, keys: ['2024-05-01T10:02:00.000Z']}}
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            '2':
              date_histogram: {field: '@timestamp', fixed_interval: '1m', time_zone: UTC, min_doc_count: 0}
              aggs: {'1': {derivative: {buckets_path: '1-metric'}}, '1-metric': {sum: {field: bytes}}, '3': {cumulative_sum: {buckets_path: _count}}}
        status: 200
        match:
          aggregations.2:
            buckets:
              - {key_as_string: '2024-05-01T10:00:00.000Z', key: 1714557600000, doc_count: 2, '1-metric': {value: 400}, '3': {value: 2}}
              - {key_as_string: '2024-05-01T10:01:00.000Z', key: 1714557660000, doc_count: 1, '1-metric': {value: 50}, '1': {value: -350}, '3': {value: 3}}
              - {key_as_string: '2024-05-01T10:02:00.000Z', key: 1714557720000, doc_count: 2, '1-metric': {value: 1010}, '1': {value: 960}, '3': {value: 5}}

  - name: a series with a count that is an expression
    steps:
      - do: POST /dash-a/_search
        body:
          size: 0
          aggs:
            q:
              filter: {match_all: {}}
              meta: {timeField: '@timestamp', intervalString: '60s', bucketSize: 60, seriesId: '61ca57f1'}
              aggs:
                timeseries:
                  date_histogram: {field: '@timestamp', min_doc_count: 0, time_zone: Europe/Berlin, extended_bounds: {min: 1714557540000, max: 1714557840000}, fixed_interval: '60s'}
                  aggs: {'61ca57f2': {bucket_script: {buckets_path: {count: _count}, script: {source: 'count * 1', lang: expression}, gap_policy: skip}}}
        status: 200
        match:
          aggregations.q:
            meta: {timeField: '@timestamp', intervalString: '60s', bucketSize: 60, seriesId: '61ca57f1'}
            doc_count: 5
            timeseries:
              buckets:
                - {key_as_string: '2024-05-01T11:59:00.000+02:00', key: 1714557540000, doc_count: 0, '61ca57f2': {value: 0}}
                - {key_as_string: '2024-05-01T12:00:00.000+02:00', key: 1714557600000, doc_count: 2, '61ca57f2': {value: 2}}
                - {key_as_string: '2024-05-01T12:01:00.000+02:00', key: 1714557660000, doc_count: 1, '61ca57f2': {value: 1}}
                - {key_as_string: '2024-05-01T12:02:00.000+02:00', key: 1714557720000, doc_count: 2, '61ca57f2': {value: 2}}
                - {key_as_string: '2024-05-01T12:03:00.000+02:00', key: 1714557780000, doc_count: 0, '61ca57f2': {value: 0}}
                - {key_as_string: '2024-05-01T12:04:00.000+02:00', key: 1714557840000, doc_count: 0, '61ca57f2': {value: 0}}

  - name: the last document of a series
    steps:
      - do: POST /dash-a/_search
        body: {size: 0, aggs: {'1': {top_hits: {docvalue_fields: [{field: bytes}], _source: bytes, size: 1, sort: [{'@timestamp': {order: desc}}]}}}}
        status: 200
        match:
          aggregations.1:
            hits:
              total: {value: 5, relation: eq}
              max_score: null
              hits: [{_index: dash-a, _id: '5', _score: null, _source: {bytes: 1000}, fields: {bytes: [1000]}, sort: [1714557761000]}]

  - name: suggestions for a value
    steps:
      - do: POST /dash-a/_search
        body:
          size: 0
          timeout: '1000ms'
          terminate_after: 100000
          query: {bool: {filter: []}}
          aggs: {suggestions: {terms: {field: host, include: 'web.*', execution_hint: map, shard_size: 10}}}
        status: 200
        match:
          timed_out: false
          aggregations.suggestions: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: web-1, doc_count: 3}, {key: web-2, doc_count: 1}]}

  - name: many at once
    steps:
      - do: POST /_msearch
        lines: [{index: dash-a, ignore_unavailable: true}, {size: 0, aggs: {a: {sum: {field: bytes}}}}, {index: dash-a}, {size: 0, aggs: {a: {avg: {field: host}}}}]
        status: 200
        match:
          responses.0.aggregations: {a: {value: 1460}}
          responses.1.status: 400
          responses.1.error.root_cause.0.reason: 'Field [host] of type [keyword] is not supported for aggregation [avg]'
