about: Index patterns, Discover and the charts of OpenSearch Dashboards. More charts are in aggregations/dashboards.yaml.

indices: [discover-a]

before:
  - do: PUT /discover-a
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
  - do: POST /discover-a/_bulk?refresh=true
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
  - name: the sources and fields of an index pattern
    steps:
      - {do: 'GET /_resolve/index/discover-*?expand_wildcards=all', status: 200, match: {indices: [{name: discover-a, attributes: [open]}], aliases: []}}
      - {do: 'GET /_resolve/index/*:*', status: 200, match: {? '' : {indices: [], aliases: [], data_streams: []}}}
      - do: 'GET /discover-*/_field_caps?fields=*&ignore_unavailable=true&allow_no_indices=false'
        status: 200
        match: {fields.host.keyword.aggregatable: true, fields.message.text.aggregatable: false, fields.parts.nested.type: nested}
      - do: 'GET /discover-none*/_field_caps?fields=*&ignore_unavailable=true&allow_no_indices=false'
        status: 404
        error: {type: index_not_found_exception}

  - name: what the completion of Dev Tools reads
    steps:
      - {do: GET /_mapping, status: 200, match: {discover-a.mappings.properties.host.type: keyword}}
      - {do: GET /_aliases, status: 200, match: {discover-a: {aliases: {}}}}
      - {do: GET /_template, status: 200, types: {? '' : object}}

  - name: a page of Discover has marks, computed fields and versions
    steps:
      - do: &search 'POST /discover-a/_search?ignore_unavailable=true&track_total_hits=true&timeout=30000ms&preference=1714557600000'
        body:
          version: true
          stored_fields: ['*']
          fields: ['*']
          _source: {excludes: [client]}
          script_fields: {kilo: {script: {source: "doc['bytes'].value / 1000.0", lang: painless}}}
          docvalue_fields: [{field: '@timestamp', format: date_time}]
          sort: [{_script: {script: {source: "doc['bytes'].value * -1", lang: painless}, type: number, order: asc}}]
          query: {bool: {filter: [{multi_match: {type: best_fields, query: answer, lenient: true}}]}}
          highlight: {pre_tags: ['@mark@'], post_tags: ['@/mark@'], fields: {'*': {}}, fragment_size: 2147483647}
        status: 200
        match:
          hits.total.value: 3
          hits.hits.0._version: 1
          hits.hits.0.highlight: {message: ['quick @mark@answer@/mark@']}
          hits.hits.0.fields.kilo: [0.3]
          hits.hits.0.fields.host: [web-1]
          hits.hits.0.sort: [-300]
        absent: [hits.hits.0._source.client]

  - name: the documents around one
    steps:
      - do: *search
        body: {size: 1, search_after: [1714557675000, 1], sort: [{'@timestamp': {order: desc, unmapped_type: boolean}}, {_doc: {order: desc, unmapped_type: boolean}}]}
        status: 200
        match: {hits.hits.0._id: '1', hits.hits.0.sort.0: 1714557605000}

  - name: the queries of the search bar and the filters of its editor
    steps:
      - do: *search
        body:
          size: 0
          aggs:
            each:
              filters:
                filters:
                  - {match: {message: slow}}
                  - {match_phrase: {message: no answer}}
                  - {multi_match: {type: phrase, query: quick answer, lenient: true}}
                  - {query_string: {query: 'host:web* AND @timestamp:["2024-05-01T12:01" TO *]', analyze_wildcard: true, time_zone: Europe/Berlin}}
                  - {range: {bytes: {gte: 200, lt: 600}}}
                  - {exists: {field: host}}
                  - {nested: {path: parts, query: {match: {parts.name: a}}, score_mode: none}}
                  - {geo_bounding_box: {ignore_unmapped: true, place: {top_left: {lat: 53, lon: 13}, bottom_right: {lat: 52, lon: 14}}}}
                  - {geo_polygon: {ignore_unmapped: true, place: {points: [{lat: 48, lon: 2}, {lat: 50, lon: 2}, {lat: 48, lon: 4}]}}}
                  - {geo_shape: {ignore_unmapped: true, place: {relation: INTERSECTS, shape: {type: Polygon, coordinates: [[[0, 40], [20, 40], [20, 60], [0, 60], [0, 40]]]}}}}
        status: 200
        match:
          aggregations.each.buckets:
            [{doc_count: 1}, {doc_count: 1}, {doc_count: 1}, {doc_count: 2}, {doc_count: 2}, {doc_count: 3}, {doc_count: 1}, {doc_count: 2}, {doc_count: 1}, {doc_count: 3}]

  - name: a filter on a scripted field passes the script as a lambda
    steps:
      - do: *search
        body:
          query:
            script:
              script:
                lang: painless
                source: "boolean same(Supplier field, def wanted) {return field.get() == wanted;} same(() -> { doc['bytes'].value * 2 }, params.wanted);"
                params: {wanted: 400}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '3'}
      - do: *search
        body:
          query:
            script:
              script:
                lang: painless
                source: >
                  boolean from(Supplier field, def low) {return field.get() >= low} boolean below(Supplier field, def high) {return field.get() < high}
                  from(() -> { return doc['bytes'].value }, params.low) && below(() -> { return doc['bytes'].value }, params.high)
                params: {low: 200, high: 600}
        status: 200
        match: {hits.total.value: 2}

  - name: the buckets of charts and maps
    steps:
      - do: *search
        body:
          size: 0
          aggs:
            steps: {histogram: {field: bytes, interval: 250, min_doc_count: 1}}
            sizes: {range: {field: bytes, ranges: [{from: 0, to: 250}], keyed: true}}
            times: {date_range: {field: '@timestamp', ranges: [{from: '2024-05-01T12:02:00'}], time_zone: Europe/Berlin}}
            networks: {ip_range: {field: client, ranges: [{mask: 10.0.0.0/24}]}}
            cells: {geohash_grid: {field: place, precision: 2}, aggs: {middle: {geo_centroid: {field: place}}}}
            tiles: {geotile_grid: {field: place, precision: 4}}
            small: {filter: {range: {bytes: {lte: 300}}}, aggs: {unusual: {significant_terms: {field: host, size: 1, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.steps.buckets: [{key: 0, doc_count: 2}, {key: 250, doc_count: 1}, {key: 500, doc_count: 1}]
          aggregations.sizes.buckets: {0.0-250.0: {from: 0, to: 250, doc_count: 2}}
          aggregations.times.buckets.0.doc_count: 2
          aggregations.networks.buckets: [{key: 10.0.0.0/24, from: 10.0.0.0, to: 10.0.1.0, doc_count: 2}]
          aggregations.cells.buckets.0.key: u3
          aggregations.cells.buckets.0.middle.count: 2
          aggregations.tiles.buckets: [{key: 4/8/5, doc_count: 3}]
          aggregations.small.unusual.buckets.0.key: web-1

  - name: the metrics of charts and maps
    steps:
      - do: *search
        body:
          size: 0
          aggs:
            mean: {avg: {field: bytes}}
            least: {min: {field: bytes}}
            most: {max: {field: '@timestamp'}}
            spread: {extended_stats: {field: bytes}}
            ranks: {percentile_ranks: {field: bytes, values: [50, 1000], keyed: false}}
            frame: {geo_bounds: {field: place}}
        status: 200
        match:
          aggregations.mean.value: 300
          aggregations.least.value: 100
          aggregations.most.value_as_string: '2024-05-01T10:03:40.000Z'
          aggregations.spread.variance: 35000
          aggregations.ranks.values: [{key: 50, value: 0}, {key: 1000, value: 100}]
        close: {aggregations.frame.bounds.top_left.lat: 52.49999997206032}

  - name: series that are computed from their neighbours
    steps:
      - do: *search
        body:
          size: 0
          aggs:
            whole: {auto_date_histogram: {field: '@timestamp', buckets: 1}, meta: {panel: p}}
            series:
              date_histogram: {field: '@timestamp', calendar_interval: 1m}
              aggs:
                sum: {sum: {field: bytes}}
                change: {serial_diff: {buckets_path: sum, lag: 2}}
                plain: {moving_fn: {buckets_path: sum, window: 2, script: MovingFunctions.unweightedAvg(values)}}
                fading: {moving_fn: {buckets_path: sum, window: 2, script: 'MovingFunctions.ewma(values, 0.5)'}}
                positive: {bucket_script: {buckets_path: {value: sum}, script: {source: 'params.value > 250.0 ? params.value : 0.0', lang: painless}, gap_policy: skip}}
            mean: {avg_bucket: {buckets_path: series>sum}}
            spread: {extended_stats_bucket: {buckets_path: series>sum}}
        status: 200
        match:
          aggregations.whole.meta: {panel: p}
          aggregations.whole.buckets.0.doc_count: 4
          aggregations.series.buckets.2:
            {key_as_string: '2024-05-01T10:02:00.000Z', key: 1714557720000, doc_count: 1, sum: {value: 200}, change: {value: 100}, plain: {value: 200}, fading: {value: 200}, positive: {value: 0}}
          aggregations.mean.value: 300
          aggregations.spread.max: 600
