about: What Grafana's OpenSearch data source sends. Its searches are loosely typed.

indices: [grafana-a, grafana-spans]

before:
  - do: PUT /grafana-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          '@timestamp': {type: date}
          host: {type: keyword}
          bytes: {type: long}
          client: {type: ip}
          place: {type: geo_point}
          message: {type: text}
          parts: {type: nested, properties: {name: {type: keyword}}}
    status: 200
  - do: POST /grafana-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {'@timestamp': '2024-05-01T10:00:05Z', host: web-1, bytes: 100, client: 10.0.0.1, place: [13.4, 52.5], message: slow answer, parts: [{name: a}]}
      - {index: {_id: '2'}}
      - {'@timestamp': '2024-05-01T10:01:15Z', host: web-1, bytes: 300, client: 10.0.0.2, place: [13.4, 52.5], message: quick answer}
      - {index: {_id: '3'}}
      - {'@timestamp': '2024-05-01T10:02:10Z', host: web-2, bytes: 200, client: 10.0.1.1, place: [2.3, 48.8], message: no answer}
      - {index: {_id: '4'}}
      - {'@timestamp': '2024-05-01T10:03:40Z', bytes: 600, message: restart}
    status: 200
    match: {errors: false}

scenarios:
  - name: the data source is tested, and its pickers are filled
    steps:
      - {do: GET /grafana-a/_mapping/field/@timestamp, status: 200, match: {grafana-a.mappings.@timestamp.mapping.@timestamp.type: date}}
      - {do: 'GET /grafana-a/_field_caps?fields=*', status: 200, match: {fields.bytes.long.searchable: true}}
      - {do: GET /grafana-a/_mapping, status: 200, keys: {? '' : [grafana-a]}}
      - do: 'GET /_cat/indices/grafana-*?format=json&h=index,status,health,docs.count'
        status: 200
        match: {? '' : [{index: grafana-a, status: open, health: green, docs.count: '5'}]}
      - do: 'GET /grafana-a/_settings/index.number_of_shards?flat_settings=true'
        status: 200
        match: {grafana-a.settings: {index.number_of_shards: '1'}}

  - name: a panel has the old interval, bounds in milliseconds and numbers as strings
    steps:
      - do: &many POST /_msearch?max_concurrent_shard_requests=5
        lines:
          - &header {search_type: query_then_fetch, ignore_unavailable: true, index: [grafana-a, grafana-none]}
          - size: 0
            query:
              bool:
                filter:
                  - {range: {'@timestamp': {gte: 1714557540000, lte: 1714557900000, format: epoch_millis}}}
                  - {query_string: {analyze_wildcard: true, query: '*'}}
            aggs:
              '2':
                date_histogram:
                  {field: '@timestamp', interval: 2m, min_doc_count: 0, extended_bounds: {min: 1714557420000, max: 1714557900000}, format: epoch_millis, offset: 1m}
                aggs:
                  '1': {percentiles: {field: bytes, percents: ['100']}}
                  '3': {extended_stats: {field: bytes, sigma: '3'}}
                  '4': {cardinality: {field: host, precision_threshold: '100', missing: none}}
                  '5': {avg: {field: absent, missing: '7'}}
              '6': {geohash_grid: {field: place, precision: '3'}}
              '7': {histogram: {field: bytes, interval: '500', min_doc_count: '1', missing: '0'}}
        status: 200
        length: {responses.0.aggregations.2.buckets: 5}
        match:
          responses.0.aggregations.2.buckets.2.key_as_string: '1714557660000'
          responses.0.aggregations.2.buckets.2.1.values: {'100.0': 300}
          responses.0.aggregations.2.buckets.2.3.std_deviation_bounds.upper: 400
          responses.0.aggregations.2.buckets.2.4.value: 2
          responses.0.aggregations.2.buckets.2.5.value: 7
          responses.0.aggregations.6.buckets.0: {key: u33, doc_count: 2}
          responses.0.aggregations.7.buckets.0.doc_count: 3

  - name: terms are ordered by their key, a metric or a part of one
    steps:
      - do: *many
        lines:
          - *header
          - size: 0
            aggs:
              old: {terms: {field: host, size: 500, order: {_term: desc}}}
              key: {terms: {field: host, size: 10, order: {_key: asc}, min_doc_count: 1, missing: none}}
              count: {terms: {field: host, order: {_count: asc}}}
              metric: {terms: {field: host, order: {'1': asc}}, aggs: {'1': {sum: {field: bytes}}}}
              part: {terms: {field: host, order: {'1[95.0]': asc}}, aggs: {'1': {percentiles: {field: bytes, percents: ['95']}}}}
        status: 200
        match:
          responses.0.aggregations.old.buckets.0.key: web-2
          responses.0.aggregations.key.buckets.0.key: none
          responses.0.aggregations.count.buckets.0.key: web-2
          responses.0.aggregations.metric.buckets.0.key: web-2
          responses.0.aggregations.part.buckets.0.key: web-2

  - name: the five moving averages, and the other pipelines
    steps:
      - do: *many
        lines:
          - *header
          - size: 0
            aggs:
              '2':
                date_histogram: {field: '@timestamp', fixed_interval: 1m, min_doc_count: 0, format: epoch_millis}
                aggs:
                  '1': {sum: {field: bytes}}
                  simple: {moving_avg: {buckets_path: '1', model: simple, window: 2}}
                  linear: {moving_avg: {buckets_path: '1', model: linear, window: 2}}
                  ewma: {moving_avg: {buckets_path: '1', model: ewma, window: 2, minimize: false, settings: {alpha: 0.5}}}
                  holt: {moving_avg: {buckets_path: '1', model: holt, window: 2, settings: {alpha: 0.5, beta: 0.5}}}
                  seasons: {moving_avg: {buckets_path: '1', model: holt_winters, window: 2, minimize: false, settings: {alpha: 0.5, beta: 0.5, gamma: 0.5, period: 1, pad: false}}}
                  function: {moving_fn: {buckets_path: '1', window: '2', shift: '1', script: MovingFunctions.max(values)}}
                  rate: {derivative: {buckets_path: '1', unit: 1s}}
                  total: {cumulative_sum: {buckets_path: '1'}}
                  each: {bucket_script: {buckets_path: {var1: '1', var2: _count}, script: params.var1 / params.var2}}
        status: 200
        match:
          responses.0.aggregations.2.buckets.3.simple.value: 250
          responses.0.aggregations.2.buckets.3.linear.value: 175
          responses.0.aggregations.2.buckets.3.ewma.value: 250
          responses.0.aggregations.2.buckets.3.holt.value: 250
          responses.0.aggregations.2.buckets.3.function.value: 600
          responses.0.aggregations.2.buckets.3.rate.value: 400
          responses.0.aggregations.2.buckets.3.total.value: 1200
          responses.0.aggregations.2.buckets.3.each.value: 600
        types: {responses.0.aggregations.2.buckets.3.seasons.value: number}

  - name: logs and annotations, and a failure in its own item
    steps:
      - do: *many
        lines:
          - *header
          - size: 500
            sort: [{'@timestamp': {order: desc, unmapped_type: boolean}}, {_doc: {order: desc}}]
            fields: [{field: '@timestamp', format: strict_date_optional_time_nanos}]
            script_fields: {}
          - *header
          - {size: 10000, query: {bool: {filter: [{bool: {should: [{range: {'@timestamp': {from: 1714557660000, to: 1714557730000, format: epoch_millis}}}], minimum_should_match: 1}}]}}}
          - *header
          - {query: {query_string: {query: 'host:('}}}
        status: 200
        match:
          responses.0.hits.hits.0.fields: {'@timestamp': ['2024-05-01T10:03:40.000Z']}
          responses.1.hits.total.value: 2
          responses.2.status: 400
          responses.2.error.root_cause.0.reason: 'Failed to parse query [host:(]'

  - name: the list of traces, and the figures of the service map
    steps:
      - do: PUT /grafana-spans
        body:
          mappings:
            properties:
              traceId: {type: keyword}
              serviceName: {type: keyword}
              traceGroupFields: {properties: {durationInNanos: {type: long}, statusCode: {type: integer}}}
        status: 200
      - do: POST /grafana-spans/_bulk?refresh=true
        lines:
          - {index: {}}
          - {traceId: t, serviceName: shop, traceGroupFields: {durationInNanos: 12345678, statusCode: 2}}
          - {index: {}}
          - {traceId: t, serviceName: shop}
        status: 200
      - do: *many
        lines:
          - {index: grafana-spans}
          - size: 0
            aggs:
              traces:
                terms: {field: traceId, size: 100, order: {_key: asc}}
                aggs:
                  latency:
                    max:
                      script:
                        lang: painless
                        source: >
                          def name = 'traceGroupFields.durationInNanos';
                          if (!doc.containsKey(name) || doc[name].empty) { return 0 }
                          return Math.round(doc[name].value / 10000) / 100.0
                  services:
                    terms: {field: serviceName}
                    aggs:
                      failed: {filter: {term: {traceGroupFields.statusCode: '2'}}}
                      share: {bucket_script: {buckets_path: {all: _count, failed: failed._count}, script: params.failed / params.all}}
        status: 200
        match:
          responses.0.aggregations.traces.buckets.0.latency.value: 12.34
          responses.0.aggregations.traces.buckets.0.services.buckets.0.share.value: 0.5
