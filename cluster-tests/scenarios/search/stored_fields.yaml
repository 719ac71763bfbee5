about: Values of fields with `store`, shown without the source around them.

indices: [stored-a, stored-b]

before:
  - do: PUT /stored-a
    body:
      settings: {number_of_replicas: 0, analysis: {normalizer: {low: {type: custom, filter: [lowercase]}}}}
      mappings:
        properties:
          t: {type: text, store: true, fields: {raw: {type: keyword, store: true, ignore_above: 5}}}
          k: {type: keyword, store: true, normalizer: low}
          l: {type: long, store: true}
          b: {type: boolean, store: true}
          d: {type: date, store: true, format: 'yyyy/MM/dd||epoch_millis'}
          dn: {type: date_nanos, store: true}
          f: {type: float, store: true}
          h: {type: half_float, store: true}
          sf: {type: scaled_float, scaling_factor: 100, store: true}
          ip: {type: ip, store: true}
          g: {type: geo_point, store: true}
          r: {type: integer_range, store: true}
          tc: {type: token_count, analyzer: standard, store: true}
          o: {properties: {x: {type: keyword, store: true}, y: {type: keyword}}}
          nested: {type: nested, properties: {x: {type: keyword, store: true}}}
          nul: {type: keyword, null_value: NIL, store: true}
          copy: {type: text, store: true}
          from: {type: keyword, copy_to: copy}
          alias: {type: alias, path: l}
    status: 200
  - do: PUT /stored-a/_doc/1?refresh=true
    body:
      t: [Hello World, Hi]
      k: ABC
      l: [3, 1, '2', 1]
      b: [true, 'false']
      d: 2020/01/02
      dn: '2020-01-02T03:04:05.123456789Z'
      f: 1.1
      h: 1.1234
      sf: 1.239
      ip: [1.2.3.4, '::1']
      g: POINT (12.3456789 41.1234567)
      r: [{gte: 1, lt: 5}, {gt: 5}]
      tc: a b c
      o: [{x: p, y: q}, {x: r}]
      nested: [{x: inside}]
      nul: null
      from: [s1, s2]
    status: 201

scenarios:
  - name: values are shown as they were stored, in their order
    steps:
      - do: GET /stored-a/_search
        body: {stored_fields: [t, t.raw, k, l, b, d, dn, f, h, sf, ip, g, r, tc, o.x, nested.x, nul, copy, from, nosuch, alias]}
        status: 200
        absent: [hits.hits.0._source]
        match:
          hits.hits.0.fields:
            t: [Hello World, Hi]
            t.raw: [Hi]
            k: [abc]
            l: [3, 1, 2, 1]
            b: [true, false]
            d: [2020/01/02]
            dn: ['2020-01-02T03:04:05.123Z']
            f: [1.1]
            h: [1.1234]
            sf: [1.24]
            ip: [1.2.3.4, '::1']
            g: ['41.1234567, 12.3456789']
            r: ['[1 : 5)', '(5 : 2147483647]']
            tc: [3]
            o.x: [p, r]
            nul: [NIL]
            copy: [s1, s2]
            alias: [3, 1, 2, 1]

  - name: a search takes patterns, and shows the source beside them when it is asked for
    steps:
      - {do: GET /stored-a/_search, body: {stored_fields: 'o.*'}, status: 200, match: {hits.hits.0.fields: {o.x: [p, r]}}, absent: [hits.hits.0._source]}
      - {do: 'GET /stored-a/_search?stored_fields=f,sf', status: 200, match: {hits.hits.0.fields: {f: [1.1], sf: [1.24]}}, absent: [hits.hits.0._source]}
      - {do: GET /stored-a/_search, body: {stored_fields: [f], _source: k}, status: 200, match: {hits.hits.0.fields: {f: [1.1]}, hits.hits.0._source: {k: ABC}}}
      - {do: GET /stored-a/_search, body: {stored_fields: [f, _source], _source: false}, status: 200, match: {hits.hits.0.fields: {f: [1.1]}, hits.hits.0._source.k: ABC}}
      - {do: GET /stored-a/_search, body: {stored_fields: [l], docvalue_fields: [l]}, status: 200, match: {hits.hits.0.fields: {l: [3, 1, 2, 1, 1, 1, 2, 3]}}}
      - {do: GET /stored-a/_search, body: {stored_fields: [nosuch]}, status: 200, absent: [hits.hits.0.fields, hits.hits.0._source]}

  - name: an object has no values of its own
    steps:
      - do: GET /stored-a/_search
        body: {stored_fields: [o]}
        status: 400
        error: {type: search_phase_execution_exception, root: illegal_argument_exception}
        match: {error.root_cause.0.reason: "field [o] isn't a leaf field"}
      - {do: 'GET /stored-a/_doc/1?stored_fields=o', status: 400, error: {type: illegal_argument_exception, reason: "field [o] isn't a leaf field"}}

  - name: a read by id knows neither patterns nor aliases
    steps:
      - {do: 'GET /stored-a/_doc/1?stored_fields=f,k,alias,nested.x', status: 200, match: {fields: {f: [1.1], k: [abc]}}, absent: [_source]}
      - {do: 'GET /stored-a/_doc/1?stored_fields=*', status: 200, match: {found: true}, absent: [_source, fields]}
      - {do: 'GET /stored-a/_doc/1?stored_fields=f&_source=k', status: 200, match: {fields: {f: [1.1]}, _source: {k: ABC}}}
      - {do: 'GET /stored-a/_doc/1?stored_fields=f,_source', status: 200, match: {fields: {f: [1.1]}, _source.k: ABC}}

  - name: each document of a multi get says which it wants
    steps:
      - do: GET /stored-a/_mget?stored_fields=f
        body: {docs: [{_id: '1'}, {_id: '1', stored_fields: [k, t.raw]}, {_id: '1', _source: k}, {_id: '1', stored_fields: o}, {_id: none}]}
        status: 200
        absent: [docs.0._source, docs.1._source, docs.4.fields]
        match:
          docs.0.fields: {f: [1.1]}
          docs.1.fields: {k: [abc], t.raw: [Hi]}
          docs.2.fields: {f: [1.1]}
          docs.2._source: {k: ABC}
          docs.3.error.reason: "field [o] isn't a leaf field"
          docs.4.found: false

  - name: values are there although the index shows no sources
    steps:
      - {do: PUT /stored-b, body: {settings: {number_of_replicas: 0}, mappings: {_source: {enabled: false}, properties: {l: {type: long, store: true}}}}, status: 200}
      - {do: PUT /stored-b/_doc/1?refresh=true, body: {l: 7}, status: 201}
      - {do: 'GET /stored-b/_doc/1?stored_fields=l,_source', status: 200, match: {fields: {l: [7]}}, absent: [_source]}
      - {do: GET /stored-b/_search, body: {stored_fields: [l, _source]}, status: 200, match: {hits.hits.0.fields: {l: [7]}}, absent: [hits.hits.0._source]}

  - name: a binary value may be long
    steps:
      - {do: PUT /stored-b, body: {settings: {number_of_replicas: 0}, mappings: {properties: {b: {type: binary, store: true}}}}, status: 200}
      - do: POST /stored-b/_update/1?refresh=true
        body: {script: "String s = 'AAAA'; for (int i = 0; i < 15; i++) { s += s } ctx._source.b = s + 'AA=='", scripted_upsert: true, upsert: {}}
        status: 201
      - {do: GET /stored-b/_search, body: {stored_fields: [b]}, status: 200, match: {hits.hits.0._id: '1', _shards.failed: 0}}
