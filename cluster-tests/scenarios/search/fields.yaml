about: The values that `fields` and `docvalue_fields` return.

indices: [fetchfields-a, fetchfields-b]

scenarios:
  - name: values have the form of their mapped type, and only some types take a format
    steps:
      - do: PUT /fetchfields-a
        body:
          mappings:
            dynamic: false
            properties:
              k: {type: keyword, ignore_above: 5, null_value: NUL, normalizer: lowercase, copy_to: all}
              all: {type: text}
              t: {type: text, fields: {raw: {type: keyword}, len: {type: token_count, analyzer: standard}}}
              i: {type: integer, null_value: 7, ignore_malformed: true}
              fl: {type: float}
              h: {type: half_float}
              s: {type: scaled_float, scaling_factor: 10}
              u: {type: unsigned_long}
              b: {type: boolean}
              d: {type: date}
              dn: {type: date_nanos}
              ip: {type: ip}
              g: {type: geo_point}
              fo: {type: flat_object}
              bin: {type: binary}
              c: {type: constant_keyword, value: c}
              w: {type: wildcard}
              ir: {type: integer_range}
              dr: {type: date_range}
              ipr: {type: ip_range}
              co: {type: completion}
              sa: {type: search_as_you_type}
              al: {type: alias, path: i}
              o: {properties: {x: {type: long}}}
              n: {type: nested, properties: {x: {type: long}}}
        status: 200
      - do: PUT /fetchfields-a/_doc/1?routing=r
        body:
          k: [Ab, null, toolong, 3]
          t: [a b, 1.5, true]
          i: ['3', 2.7, null, '', [1]]
          fl: 1.1
          h: 1.1
          s: 1.26
          u: '18446744073709551615'
          b: ['true', false, '']
          d: ['2020-01-02', 5]
          dn: '2020-01-02T03:04:05.123456789Z'
          ip: 2001:db8:0:0:0:0:0:1
          g: [1.5, 2]
          fo: {a: {b: 1}}
          bin: YQ==
          c: c
          w: Wi
          ir: {gt: '1', lte: 5}
          dr: {gte: '2020-01-02'}
          ipr: 10.0.0.0/8
          co: {input: [a], weight: 2}
          sa: x y
          o: [{x: 2}, {x: 1}]
          n: [{x: 1}, {x: 2}]
          un: 1
        status: 201
      - do: PUT /fetchfields-a/_doc/2?refresh
        body: {k: null, i: [1], g: ['1,2', {lat: 3, lon: 4}], o.x: 4, co: [a, b], ipr: {gte: 10.0.0.1}}
        status: 201
      - do: POST /fetchfields-a/_search
        body: {_source: false, fields: ['*']}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-a
                _id: '1'
                _score: 1.0
                _routing: r
                fields:
                  fl: [1.1]
                  bin: [YQ==]
                  fo: ['{a={b=1}}']
                  dn: ['2020-01-02T03:04:05.123Z']
                  dr: [{gte: '2020-01-02T00:00:00.000Z'}]
                  sa: [x y]
                  sa._2gram: [x y]
                  t.raw: [a b, '1.5', 'true']
                  sa._index_prefix: [x y]
                  sa._3gram: [x y]
                  b: [true, false, false]
                  t.len: [1, 1, 2]
                  c: [[c]]
                  d: ['2020-01-02T00:00:00.000Z', '1970-01-01T00:00:00.005Z']
                  g: [{coordinates: [1.5, 2.0], type: Point}]
                  ip: ['2001:db8::1']
                  h: [1.1]
                  i: [3, 2, 7, 7, 1]
                  ir: [{lte: 5, gt: 1}]
                  ipr: [10.0.0.0/8]
                  k: [ab, nul, '3']
                  al: [3, 2, 7, 7, 1]
                  co: [{input: [a], weight: 2}]
                  s: [1.3]
                  t: [a b, '1.5', 'true']
                  u: [18446744073709551615]
                  w: [Wi]
                  o.x: [2, 1]
                  n.x: [1, 2]
              - _index: fetchfields-a
                _id: '2'
                _score: 1.0
                fields:
                  g: [{coordinates: [2.0, 1.0], type: Point}, {coordinates: [4.0, 3.0], type: Point}]
                  o.x: [4]
                  i: [1]
                  ipr: [{gte: 10.0.0.1}]
                  k: [nul]
                  al: [1]
                  co: [a, b]
      - do: POST /fetchfields-a/_search
        body: {_source: false, fields: [k, all, t*, i, al, o, o.x, un]}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-a
                _id: '1'
                _score: 1.0
                _routing: r
                fields:
                  t.len: [1, 1, 2]
                  t: [a b, '1.5', 'true']
                  t.raw: [a b, '1.5', 'true']
                  o.x: [2, 1]
                  i: [3, 2, 7, 7, 1]
                  k: [ab, nul, '3']
                  al: [3, 2, 7, 7, 1]
              - {_index: fetchfields-a, _id: '2', _score: 1.0, fields: {o.x: [4], i: [1], k: [nul], al: [1]}}
      - do: POST /fetchfields-a/_search
        body: {_source: false, fields: [_id, _routing, _index, _seq_no]}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits: [{_index: fetchfields-a, _id: '1', _score: 1.0, _routing: r}, {_index: fetchfields-a, _id: '2', _score: 1.0}]
      - do: POST /fetchfields-a/_search
        body: {_source: false, fields: [{field: d*, format: yyyy/MM}, {field: g, format: wkt}]}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-a
                _id: '1'
                _score: 1.0
                _routing: r
                fields: {d: [2020/01, 1970/01], g: [POINT (1.5 2.0)], dn: [2020/01], dr: [{gte: 2020/01}]}
              - {_index: fetchfields-a, _id: '2', _score: 1.0, fields: {g: [POINT (2.0 1.0), POINT (4.0 3.0)]}}
      - do: POST /fetchfields-a/_search
        body: {_source: false, fields: [{field: d, format: yyyy}, d, fl], docvalue_fields: [fl]}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-a
                _id: '1'
                _score: 1.0
                _routing: r
                fields: {d: ['2020-01-02T00:00:00.000Z', '1970-01-01T00:00:00.005Z'], fl: [1.1]}
              - {_index: fetchfields-a, _id: '2', _score: 1.0}
      - do: POST /fetchfields-a/_search
        body: {fields: [{field: k, format: x}]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Field [k] of type [keyword] doesn't support formats.
      - do: POST /fetchfields-a/_search
        body: {fields: [{field: al, format: x}]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Field [i] of type [integer] doesn't support formats.
      - do: POST /fetchfields-a/_search
        body: {fields: [{field: g, format: x}]}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Unrecognized geometry format [x].'}
      - do: POST /fetchfields-a/_search
        body: {fields: [{field: k, x: x}]}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:25] [docvalues_field] unknown field [x]'}
      - do: POST /fetchfields-a/_search
        body: {fields: k}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Unknown key for a VALUE_STRING in [fields].'}
      - do: POST /fetchfields-a/_search
        body: {fields: [k], stored_fields: _none_}
        status: 500
        match:
          error.root_cause.0.type: search_exception
          error.root_cause.0.reason: '[stored_fields] cannot be disabled when using the [fields] option'
      - do: POST /fetchfields-a/_search
        body:
          _source: false
          docvalue_fields: [{field: i, format: '#.0'}, {field: fl, format: '0.00'}, {field: s, format: '0.00'}, {field: u, format: '#.0'}]
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-a
                _id: '1'
                _score: 1.0
                _routing: r
                fields: {s: ['1.30'], u: [18446744073709551615], fl: ['1.10'], i: ['1.0', '2.0', '3.0', '7.0', '7.0']}
              - {_index: fetchfields-a, _id: '2', _score: 1.0, fields: {i: ['1.0']}}
      - do: POST /fetchfields-a/_search
        body: {docvalue_fields: [{field: k, format: '#.0'}]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Field [k] of type [keyword] does not support custom formats
      - do: POST /fetchfields-a/_search
        body: {docvalue_fields: [{field: b, format: '#.0'}]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Field [b] of type [boolean] does not support custom formats
      - do: POST /fetchfields-a/_search
        body: {_source: false, docvalue_fields: [_seq_no, _id, _index, _version]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Fielddata is not supported on field [_version] of type [_version]
      - {do: PUT /fetchfields-b, body: {mappings: {_source: {enabled: false}, properties: {n: {type: nested}}}}, status: 200}
      - {do: 'PUT /fetchfields-b/_doc/1?refresh', body: {a: 1, n: {x: 1}}, status: 201}
      - do: POST /fetchfields-b/_search
        body: {fields: [a]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Unable to retrieve the requested [fields] since _source is disabled in the mappings for index [fetchfields-b]
      - do: POST /fetchfields-b/_search
        body: {query: {nested: {path: n, query: {match_all: {}}, inner_hits: {}}}}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: fetchfields-b
                _id: '1'
                _score: 1.0
                inner_hits:
                  n:
                    hits:
                      total: {value: 1, relation: eq}
                      max_score: 1.0
                      hits: [{_index: fetchfields-b, _id: '1', _nested: {field: n, offset: 0}, _score: 1.0}]
