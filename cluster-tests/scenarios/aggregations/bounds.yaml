about: A value that equals a bound.

indices: [bounds]

before:
  - do: PUT /bounds
    body: {mappings: {properties: {s: {type: scaled_float, scaling_factor: 100}, f: {type: float}, n: {type: long}, u: {type: unsigned_long}}}}
    status: 200
  - {do: 'PUT /bounds/_doc/1?refresh=true', body: {s: 19.99, f: 0.7, n: 9007199254740993, u: 5}, status: 201}

scenarios:
  - name: a scaled float is within its own bounds
    steps:
      - {do: GET /bounds/_count, body: {query: {range: {s: {gte: 19.99, lte: 19.99}}}}, status: 200, match: {count: 1}}
      - {do: GET /bounds/_count, body: {query: {range: {s: {gt: 19.99}}}}, status: 200, match: {count: 0}}
      - {do: GET /bounds/_count, body: {query: {range: {s: {lte: 19.989}}}}, status: 200, match: {count: 0}}

  - name: aggregations see values as they were given
    steps:
      - do: POST /bounds/_search?size=0
        body:
          aggs:
            f: {range: {field: f, ranges: [{to: 0.7}, {from: 0.7}]}}
            s: {date_histogram: {field: s, fixed_interval: 1ms}}
            n: {terms: {field: n, include: ['9007199254740993']}}
            other: {terms: {field: n, include: ['9007199254740992']}}
            u: {terms: {field: u, value_type: unsigned_long}}
        status: 200
        match: {aggregations.f.buckets.1.doc_count: 1, aggregations.f.buckets.1.from: 0.7, aggregations.s.buckets.0.key: 19, aggregations.u.buckets.0.key: 5}
        length: {aggregations.n.buckets: 1, aggregations.other.buckets: 0}
