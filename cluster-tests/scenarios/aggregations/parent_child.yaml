about: The aggregations `children` and `parent`.

indices: [relatives-a]

scenarios:
  - name: each bucket leads to the relatives of its documents
    steps:
      - {do: PUT /relatives-a, body: {mappings: {properties: {j: {type: join, relations: {q: [a, c], a: v}}, t: {type: text}}}}, status: 200}
      - {do: PUT /relatives-a/_doc/1, body: {j: q, t: x}, status: 201}
      - {do: PUT /relatives-a/_doc/2, body: {j: q, t: x y}, status: 201}
      - {do: 'PUT /relatives-a/_doc/3?routing=1', body: {j: {name: a, parent: '1'}, t: x z}, status: 201}
      - {do: 'PUT /relatives-a/_doc/4?routing=1', body: {j: {name: a, parent: '1'}, t: z}, status: 201}
      - {do: 'PUT /relatives-a/_doc/5?routing=2', body: {j: {name: c, parent: '2'}, t: z}, status: 201}
      - {do: 'PUT /relatives-a/_doc/6?routing=1&refresh', body: {j: {name: v, parent: '3'}, t: z}, status: 201}
      - do: POST /relatives-a/_search?typed_keys
        body: {size: 0, aggs: {c: {children: {type: a}, aggs: {v: {children: {type: v}}, p: {parent: {type: a}}}}}}
        status: 200
        match: {aggregations: {children#c: {doc_count: 2, parent#p: {doc_count: 1}, children#v: {doc_count: 1}}}}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {t: {terms: {field: j#q}, aggs: {c: {children: {type: a}}, p: {parent: {type: c}}}}}}
        status: 200
        match:
          aggregations:
            t:
              doc_count_error_upper_bound: 0
              sum_other_doc_count: 0
              buckets:
                - {key: '1', doc_count: 3, p: {doc_count: 0}, c: {doc_count: 2}}
                - {key: '2', doc_count: 2, p: {doc_count: 1}, c: {doc_count: 0}}
      - do: POST /relatives-a/_search
        body: {size: 0, query: {match: {t: y}}, aggs: {c: {children: {type: c}, aggs: {h: {top_hits: {_source: false}}}}}}
        status: 200
        match:
          aggregations:
            c:
              doc_count: 1
              h: {hits: {total: {value: 1, relation: eq}, max_score: 1.0, hits: [{_index: relatives-a, _id: '5', _score: 1.0, _routing: '2'}]}}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {c: {children: {type: unknown}, aggs: {n: {value_count: {field: j}}}}}}
        status: 200
        match: {aggregations: {c: {doc_count: 0, n: {value: 0}}}}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {c: {children: {}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Missing [child_type] field for children aggregation [c]'}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {c: {parent: {}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Missing [child_type] field for parent aggregation [c]'}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {c: {children: {x: y}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Unknown key for a VALUE_STRING in [c]: [x].'}
      - do: POST /relatives-a/_search
        body: {size: 0, aggs: {c: {children: {type: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Unexpected token VALUE_NUMBER in [c].'}
