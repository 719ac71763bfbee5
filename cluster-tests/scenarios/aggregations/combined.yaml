about: Aggregations with sub-aggregations, over several indices, and beside other parts of a search.

indices: [combined-a, combined-b, combined-c, combined-d]

differences:
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - do: PUT /combined-a
    body:
      settings: {number_of_replicas: 0}
      mappings: {properties: {shop: {type: keyword}, item: {type: keyword}, v: {type: long}, day: {type: date}, price: {type: double}}}
      aliases: {combined-x: {filter: {term: {shop: x}}}}
    status: 200
  - do: POST /combined-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {shop: x, item: pen, v: 1, day: '2024-01-10', price: 1.5}
      - {index: {_id: '2'}}
      - {shop: x, item: ink, v: 2, day: '2024-01-11', price: 3}
      - {index: {_id: '3'}}
      - {shop: x, item: pen, v: 3, day: '2024-03-01', price: 2}
      - {index: {_id: '4'}}
      - {shop: y, item: pen, v: 4, day: '2024-01-12', price: 1}
      - {index: {_id: '5'}}
      - {shop: y, item: cap, v: 5, day: '2024-02-12', price: 10}
    status: 200
    match: {errors: false}

scenarios:
  - name: buckets have buckets that have buckets
    steps:
      - do: POST /combined-a/_search
        body:
          size: 0
          aggs:
            s:
              terms: {field: shop}
              aggs: {m: {date_histogram: {field: day, calendar_interval: month, format: yyyy-MM}, aggs: {i: {terms: {field: item}, aggs: {p: {sum: {field: price}}}}}}}
        status: 200
        match:
          aggregations.s.buckets:
            - key: x
              doc_count: 3
              m:
                buckets:
                  - key_as_string: '2024-01'
                    key: 1704067200000
                    doc_count: 2
                    i:
                      doc_count_error_upper_bound: 0
                      sum_other_doc_count: 0
                      buckets: [{key: ink, doc_count: 1, p: {value: 3}}, {key: pen, doc_count: 1, p: {value: 1.5}}]
                  - {key_as_string: '2024-02', key: 1706745600000, doc_count: 0, i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: []}}
                  - key_as_string: '2024-03'
                    key: 1709251200000
                    doc_count: 1
                    i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: pen, doc_count: 1, p: {value: 2}}]}
            - key: y
              doc_count: 2
              m:
                buckets:
                  - key_as_string: '2024-01'
                    key: 1704067200000
                    doc_count: 1
                    i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: pen, doc_count: 1, p: {value: 1}}]}
                  - key_as_string: '2024-02'
                    key: 1706745600000
                    doc_count: 1
                    i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: cap, doc_count: 1, p: {value: 10}}]}
      - do: POST /combined-a/_search
        body:
          size: 0
          aggs:
            i:
              terms: {field: item, order: {_key: asc}}
              aggs: {r: {range: {field: price, ranges: [{to: 2}, {from: 2}]}, aggs: {s: {terms: {field: shop, min_doc_count: 0}}}}}
        status: 200
        match:
          aggregations.i.buckets:
            - key: cap
              doc_count: 1
              r:
                buckets:
                  - key: '*-2.0'
                    to: 2
                    doc_count: 0
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 0}, {key: y, doc_count: 0}]}
                  - key: '2.0-*'
                    from: 2
                    doc_count: 1
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: y, doc_count: 1}, {key: x, doc_count: 0}]}
            - key: ink
              doc_count: 1
              r:
                buckets:
                  - key: '*-2.0'
                    to: 2
                    doc_count: 0
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 0}, {key: y, doc_count: 0}]}
                  - key: '2.0-*'
                    from: 2
                    doc_count: 1
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 1}, {key: y, doc_count: 0}]}
            - key: pen
              doc_count: 3
              r:
                buckets:
                  - key: '*-2.0'
                    to: 2
                    doc_count: 2
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 1}, {key: y, doc_count: 1}]}
                  - key: '2.0-*'
                    from: 2
                    doc_count: 1
                    s: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 1}, {key: y, doc_count: 0}]}
      - do: POST /combined-a/_search
        body:
          size: 0
          aggs:
            f:
              filters: {filters: {x: {term: {shop: x}}, y: {term: {shop: y}}}}
              aggs: {h: {histogram: {field: price, interval: 5, min_doc_count: 1}, aggs: {t: {top_hits: {size: 1, sort: [{price: desc}], _source: [item]}}}}}
        status: 200
        match:
          aggregations.f.buckets:
            x:
              doc_count: 3
              h:
                buckets:
                  - key: 0
                    doc_count: 3
                    t: {hits: {total: {value: 3, relation: eq}, max_score: null, hits: [{_index: combined-a, _id: '2', _score: null, _source: {item: ink}, sort: [3]}]}}
            y:
              doc_count: 2
              h:
                buckets:
                  - key: 0
                    doc_count: 1
                    t: {hits: {total: {value: 1, relation: eq}, max_score: null, hits: [{_index: combined-a, _id: '4', _score: null, _source: {item: pen}, sort: [1]}]}}
                  - key: 10
                    doc_count: 1
                    t: {hits: {total: {value: 1, relation: eq}, max_score: null, hits: [{_index: combined-a, _id: '5', _score: null, _source: {item: cap}, sort: [10]}]}}

  - name: several indices are one
    steps:
      - {do: PUT /combined-b, body: {settings: {number_of_replicas: 0, number_of_shards: 2}, mappings: {properties: {shop: {type: keyword}, item: {type: keyword}, day: {type: date}, price: {type: double}}}}, status: 200}
      - {do: 'POST /combined-b/_bulk?refresh=true', lines: [{index: {}}, {shop: z, item: pen, day: '2024-05-01', price: 7}, {index: {}}, {shop: x, item: ink, day: '2023-12-01', price: 8}], status: 200}
      - do: POST /combined-a,combined-b/_search
        body: {size: 0, aggs: {s: {terms: {field: shop}, aggs: {i: {terms: {field: item}, aggs: {p: {avg: {field: price}}}}}}}}
        status: 200
        match:
          aggregations.s.buckets:
            - key: x
              doc_count: 4
              i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: ink, doc_count: 2, p: {value: 5.5}}, {key: pen, doc_count: 2, p: {value: 1.75}}]}
            - key: y
              doc_count: 2
              i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: cap, doc_count: 1, p: {value: 10}}, {key: pen, doc_count: 1, p: {value: 1}}]}
            - {key: z, doc_count: 1, i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: pen, doc_count: 1, p: {value: 7}}]}}
      - do: POST /combined-a,combined-b/_search
        body: {size: 0, aggs: {m: {date_histogram: {field: day, calendar_interval: month, format: yyyy-MM}, aggs: {c: {cardinality: {field: shop}}}}}}
        status: 200
        match:
          aggregations.m.buckets:
            - {key_as_string: '2023-12', key: 1701388800000, doc_count: 1, c: {value: 1}}
            - {key_as_string: '2024-01', key: 1704067200000, doc_count: 3, c: {value: 2}}
            - {key_as_string: '2024-02', key: 1706745600000, doc_count: 1, c: {value: 1}}
            - {key_as_string: '2024-03', key: 1709251200000, doc_count: 1, c: {value: 1}}
            - {key_as_string: '2024-04', key: 1711929600000, doc_count: 0, c: {value: 0}}
            - {key_as_string: '2024-05', key: 1714521600000, doc_count: 1, c: {value: 1}}
      - do: POST /combined-a,combined-b/_search
        body: {size: 0, aggs: {i: {terms: {field: _index}, aggs: {v: {sum: {field: v}}}}}}
        status: 200
        match: {aggregations.i.buckets: [{key: combined-a, doc_count: 5, v: {value: 15}}, {key: combined-b, doc_count: 2, v: {value: 0}}]}
      - do: POST /combined-a,combined-b/_search
        body: {size: 0, aggs: {h: {histogram: {field: price, interval: 2}}}}
        status: 200
        match:
          aggregations.h.buckets: [{key: 0, doc_count: 2}, {key: 2, doc_count: 2}, {key: 4, doc_count: 0}, {key: 6, doc_count: 1}, {key: 8, doc_count: 1}, {key: 10, doc_count: 1}]
      - do: POST /combined-a,combined-b/_search
        body: {size: 0, aggs: {p: {percentiles: {field: price, percents: [50]}}, t: {top_hits: {size: 2, sort: [{price: desc}], _source: false}}}}
        status: 200
        match: {aggregations.p: {values: {'50.0': 3}}, aggregations.t.hits.total.value: 7, aggregations.t.hits.hits.0.sort: [10], aggregations.t.hits.hits.1.sort: [8]}

  - name: a field with two types is one of doubles, or cannot be counted
    steps:
      - {do: PUT /combined-c, body: {settings: {number_of_replicas: 0}, mappings: {properties: {v: {type: double}}}}, status: 200}
      - {do: PUT /combined-d, body: {settings: {number_of_replicas: 0}, mappings: {properties: {v: {type: keyword}}}}, status: 200}
      - {do: 'PUT /combined-c/_doc/1?refresh=true', body: {v: 1.5}, status: 201}
      - {do: 'PUT /combined-d/_doc/1?refresh=true', body: {v: '1'}, status: 201}
      - do: POST /combined-a,combined-c/_search
        body: {size: 0, aggs: {t: {terms: {field: v}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: 1, doc_count: 1}, {key: 1.5, doc_count: 1}, {key: 2, doc_count: 1}, {key: 3, doc_count: 1}, {key: 4, doc_count: 1}, {key: 5, doc_count: 1}]
      - {do: 'POST /combined-a,combined-c/_search', body: {size: 0, aggs: {s: {sum: {field: v}}}}, status: 200, match: {aggregations.s: {value: 16.5}}}
      - do: POST /combined-a,combined-d/_search
        body: {size: 0, aggs: {t: {terms: {field: v}}}}
        match:
          error.type: search_phase_execution_exception
          error.reason: ''
          error.caused_by.type: aggregation_execution_exception
          error.caused_by.reason: 'Merging/Reducing the aggregations failed when computing the aggregation [t] because the field you gave in the aggregation query existed as two different types in two different indices'
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}

  - name: an alias filters what is aggregated, in a global aggregation too
    steps:
      - do: POST /combined-x/_search
        body: {size: 0, query: {term: {item: ink}}, aggs: {i: {terms: {field: item}}, g: {global: {}, aggs: {i: {terms: {field: item}}}}}}
        status: 200
        match:
          aggregations.g: {doc_count: 3, i: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: pen, doc_count: 2}, {key: ink, doc_count: 1}]}}
          aggregations.i.buckets: [{key: ink, doc_count: 1}]

  - name: a scroll has them on its first page
    steps:
      - do: 'POST /combined-a/_search?scroll=1m'
        body: {size: 2, aggs: {m: {max: {field: price}}}}
        status: 200
        match: {aggregations.m: {value: 10}}

  - name: documents beyond the hits count, and those after search_after's too
    steps:
      - {do: POST /combined-a/_search, body: {size: 1, from: 1, min_score: 0.5, aggs: {m: {value_count: {field: price}}}}, status: 200, match: {hits.total.value: 5, aggregations.m: {value: 5}}}
      - {do: POST /combined-a/_search, body: {size: 1, sort: [v], search_after: [3], aggs: {m: {value_count: {field: price}}}}, status: 200, match: {hits.total.value: 5, aggregations.m: {value: 5}}}
      - {do: POST /combined-a/_search, body: {size: 0, track_total_hits: false, aggs: {m: {value_count: {field: price}}}}, status: 200, match: {aggregations.m: {value: 5}}}

  - name: documents that are collapsed count each
    steps:
      - do: POST /combined-a/_search
        body: {size: 1, collapse: {field: shop}, aggs: {m: {value_count: {field: price}}}}
        status: 200
        match: {aggregations.m: {value: 5}}

  - name: a document may stand for several
    steps:
      - {do: 'PUT /combined-a/_doc/6?refresh=true', body: {shop: x, item: pen, price: 5, day: '2024-01-10', _doc_count: 10}, status: 201}
      - do: POST /combined-a/_search
        body: {size: 0, aggs: {s: {terms: {field: shop}}, h: {histogram: {field: price, interval: 5}}, m: {value_count: {field: price}}, f: {filter: {term: {shop: x}}}}}
        status: 200
        match:
          aggregations.s.buckets: [{key: x, doc_count: 13}, {key: y, doc_count: 2}]
          aggregations.f: {doc_count: 13}
          aggregations.h.buckets: [{key: 0, doc_count: 4}, {key: 5, doc_count: 10}, {key: 10, doc_count: 1}]
          aggregations.m: {value: 6}

  - name: deleted documents do not count
    steps:
      - {do: 'DELETE /combined-a/_doc/5?refresh=true', status: 200}
      - do: POST /combined-a/_search
        body: {size: 0, aggs: {i: {terms: {field: item}}, m: {max: {field: price}}, c: {value_count: {field: price}}}}
        status: 200
        match: {aggregations.c: {value: 4}, aggregations.i.buckets: [{key: pen, doc_count: 3}, {key: ink, doc_count: 1}], aggregations.m: {value: 3}}
