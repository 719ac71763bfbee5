about: Terms lookups by query, path parameters in the query string, and fields that only some documents or indices have.

indices: [newer-b, newer-c]

differences:
  - {name: rounded-include, why: OpenSearch does not round a listed value as the field rounds those of documents.}
  - {name: typed-missing, why: OpenSearch takes the value as a string where the field is unmapped and then cannot merge the buckets.}

before:
  - do: PUT /newer-b
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          size: {type: long}
          day: {type: date}
          price: {type: float, fields: {d: {type: double}, h: {type: half_float}, s: {type: scaled_float, scaling_factor: 100}}}
    status: 200
  - do: POST /_bulk?refresh&index=newer-b
    lines: [{index: {}}, {size: 1, price: 19.99, day: '2020-01-01'}, {index: {}}, {size: 2, price: 0.07}, {index: {}}, {price: 5}]
    status: 200
  - do: POST /newer-c/_bulk?refresh
    lines: [{index: {}}, {p: [0.5, 1.5], sizes: [1, 7]}, {index: {}}, {p: [1, 2.5], sizes: 2}]
    status: 200
    match: {errors: false}

scenarios:
  - name: terms are looked up in all documents that match a query
    steps:
      - {do: POST /newer-b/_count, body: &all {query: {terms: {size: {index: newer-c, path: sizes, query: {match_all: {}}}}}}, status: 200, match: {count: 2}}
      - {do: POST /newer-b/_count, body: {query: {terms: {size: {index: newer-c, path: sizes, query: {term: {p: 2.5}}}}}}, status: 200, match: {count: 1}}
      - {do: POST /newer-b/_count, body: {query: {terms: {size: {index: newer-c, path: sizes, query: {term: {p: 9}}}}}}, status: 200, match: {count: 0}}
      - {do: POST /newer-b/_count, body: {query: {terms: {size: {index: newer-c, path: sizes, id: a, query: {match_all: {}}}}}}, status: 400}
      - {do: PUT /newer-c/_settings, body: {max_result_window: 1}, status: 200}
      - {do: POST /newer-b/_count, body: *all, status: 400, match: {error.reason: 'Terms lookup subquery total hits [2] exceed fetch limit [1]; filter may be incomplete.'}}

  - name: the query string can give what the path leaves out
    steps:
      - {do: 'POST /_cache/clear?index=newer-b', status: 200, match: {_shards.total: 1}}
      - {do: 'GET /_count?index=newer-b', status: 200, match: {count: 3}}
      - {do: 'GET /newer-c/_count?index=newer-b', status: 200, match: {count: 2}}
      - {do: 'GET /_cat/indices?index=newer-c&h=index', status: 200, text: "newer-c\n"}
      - {do: 'PUT /_alias?index=newer-b&name=newer-alias', status: 200}
      - {do: 'GET /_alias?name=newer-alias', status: 200, keys: {'': [newer-b]}}
      - {do: 'GET /_stats?index=newer-b&metric=docs', status: 200, keys: {indices: [newer-b], _all.total: [docs]}}
      - {do: 'GET /_cluster/state?indices=newer-b', status: 200, keys: {metadata.indices: [newer-b]}}
      - {do: 'POST /newer-b/_doc?id=x', body: {}, status: 201, match: {_id: x}}
      - {do: 'POST /newer-b/_doc?id=x', body: {}, status: 409}
      - {do: 'GET /_cluster/settings?index=newer-b', status: 400}

  - name: listed decimals and missing values have the type of their field
    steps:
      - do: POST /newer-b/_search
        body:
          aggs:
            f: {terms: {field: price, include: [19.99, '0.07']}}
            d: {terms: {field: price.d, include: [19.99, 0.07, 5]}}
            h: {terms: {field: price.h, exclude: [19.99]}}
            s: {terms: {field: price.s, include: [19.99, 0.07]}}
        status: 200
        differs:
          name: rounded-include
          tandem: {length: {aggregations.f.buckets: 2, aggregations.d.buckets: 3, aggregations.h.buckets: 2, aggregations.s.buckets: 2}}
          opensearch: {length: {aggregations.f.buckets: 0}}
      - do: POST /newer-b,newer-c/_search
        body:
          aggs:
            size: {terms: {field: size, missing: 0}}
            price: {terms: {field: price, missing: 5}}
            day: {terms: {field: day, missing: '2020-01-01'}}
            sizes: {cardinality: {field: size, missing: 0}}
        differs:
          name: typed-missing
          opensearch: {status: 500}
          tandem:
            status: 200
            match:
              aggregations.size.buckets.0: {key: 0, doc_count: 3}
              aggregations.price.buckets.0.doc_count: 3
              aggregations.day.buckets.0.doc_count: 5
              aggregations.sizes.value: 3
