about: The capabilities of fields across indices.

indices: [caps-a, caps-b]

scenarios:
  - name: fields are merged by type, and indices are filtered
    steps:
      - do: PUT /caps-a
        body: {mappings: {properties: {t: {type: text, fields: {k: {type: keyword}}}, n: {type: long, meta: {unit: s}}, d: {type: date}, x: {type: keyword, index: false}, o: {properties: {p: {type: nested, properties: {a: {type: ip, doc_values: false}}}}}, eo: {type: object}, al: {type: alias, path: n}, y1: {type: search_as_you_type}, y2: {type: flat_object}, y3: {type: constant_keyword, value: a}, y4: {type: wildcard}, y5: {type: completion}, y6: {type: binary}, y7: {type: token_count, analyzer: standard}, y8: {type: match_only_text}, y9: {type: long_range}, ya: {type: geo_point}, yb: {type: text, fielddata: true, index_prefixes: {}, index_phrases: true}}}}
        status: 200
      - do: PUT /caps-b
        body: {mappings: {properties: {t: {type: keyword}, n: {type: long, doc_values: false, meta: {unit: ms}}, x: {type: keyword}, z1: {type: join, relations: {q: a}}, z2: {type: percolator}, z3: {type: geo_shape}, z4: {type: rank_feature}, z5: {type: rank_features}}}}
        status: 200
      - do: POST /caps-a/_bulk?refresh=true&filter_path=errors
        lines: [{index: {_id: '1'}}, {t: a, n: 1, d: '2020-01-01'}, {index: {_id: '2'}}, {t: a b, n: 2}, {index: {_id: '3'}}, {t: a b c, n: 3}]
        status: 200
        match: {? '' : {errors: false}}
      - do: GET /caps-a/_field_caps?fields=al,_id,_source,eo
        status: 200
        match: {? '' : {indices: [caps-a], fields: {_source: {_source: {type: _source, searchable: false, aggregatable: false}}, _id: {_id: {type: _id, searchable: true, aggregatable: true}}, al: {long: {type: long, searchable: true, aggregatable: true, meta: {unit: [s]}}}}}}
      - do: GET /caps-a/_field_caps?fields=y1*,y3,y4
        status: 200
        match: {? '' : {indices: [caps-a], fields: {y1._index_prefix: {prefix: {type: prefix, searchable: true, aggregatable: false}}, y1: {search_as_you_type: {type: search_as_you_type, searchable: true, aggregatable: false}}, y3: {constant_keyword: {type: constant_keyword, searchable: true, aggregatable: true}}, y4: {wildcard: {type: wildcard, searchable: true, aggregatable: false}}, y1._3gram: {search_as_you_type: {type: search_as_you_type, searchable: true, aggregatable: false}}, y1._2gram: {search_as_you_type: {type: search_as_you_type, searchable: true, aggregatable: false}}}}}
      - do: GET /caps-a/_field_caps?fields=y5,y6,y7,y9,ya,yb
        status: 200
        match: {? '' : {indices: [caps-a], fields: {y9: {long_range: {type: long_range, searchable: true, aggregatable: true}}, ya: {geo_point: {type: geo_point, searchable: true, aggregatable: true}}, yb: {text: {type: text, searchable: true, aggregatable: true}}, y5: {completion: {type: completion, searchable: true, aggregatable: false}}, y6: {binary: {type: binary, searchable: false, aggregatable: false}}, y7: {integer: {type: integer, searchable: true, aggregatable: true}}}}}
      - do: GET /caps-b/_field_caps?fields=z1,z2,z3,z4,z5
        status: 200
        match: {? '' : {indices: [caps-b], fields: {z1: {join: {type: join, searchable: true, aggregatable: true}}, z2: {percolator: {type: percolator, searchable: false, aggregatable: false}}, z3: {geo_shape: {type: geo_shape, searchable: true, aggregatable: true}}, z4: {rank_feature: {type: rank_feature, searchable: true, aggregatable: false}}, z5: {rank_features: {type: rank_features, searchable: false, aggregatable: false}}}}}
      - do: GET /caps-a,caps-b/_field_caps?fields=t,n,x
        status: 200
        match: {? '' : {indices: [caps-a, caps-b], fields: {t: {text: {type: text, searchable: true, aggregatable: false, indices: [caps-a]}, keyword: {type: keyword, searchable: true, aggregatable: true, indices: [caps-b]}}, x: {keyword: {type: keyword, searchable: false, aggregatable: true, non_searchable_indices: [caps-a]}}, n: {long: {type: long, searchable: true, aggregatable: false, non_aggregatable_indices: [caps-b], meta: {unit: [ms, s]}}}}}}
      - do: GET /caps-a,caps-b/_field_caps?fields=o.p.*&include_unmapped=true
        status: 200
        match: {? '' : {indices: [caps-a, caps-b], fields: {o.p: {nested: {type: nested, searchable: false, aggregatable: false, indices: [caps-a]}, unmapped: {type: unmapped, searchable: false, aggregatable: false, indices: [caps-b]}}, o.p.a: {ip: {type: ip, searchable: true, aggregatable: false, indices: [caps-a]}, unmapped: {type: unmapped, searchable: false, aggregatable: false, indices: [caps-b]}}, o: {unmapped: {type: unmapped, searchable: false, aggregatable: false, indices: [caps-b]}, object: {type: object, searchable: false, aggregatable: false, indices: [caps-a]}}}}}
      - do: GET /caps-a,caps-b/_field_caps?fields=y2.a
        status: 200
        match: {? '' : {indices: [caps-a, caps-b], fields: {y2.a: {flat_object: {type: flat_object, searchable: true, aggregatable: false}}}}}
      - do: GET /caps-a/_field_caps?fields=o,t.k
        status: 200
        match: {? '' : {indices: [caps-a], fields: {t.k: {keyword: {type: keyword, searchable: true, aggregatable: true}}}}}
      - {do: GET /caps-a/_field_caps, status: 400, match: {error.type: illegal_argument_exception, error.reason: specified fields can't be null or empty}}
      - do: POST /caps-a,caps-b/_field_caps?fields=d
        body: {index_filter: {range: {d: {gte: '2019'}}}}
        status: 200
        match: {? '' : {indices: [caps-a], fields: {d: {date: {type: date, searchable: true, aggregatable: true}}}}}
      - do: POST /caps-a,caps-b/_field_caps?fields=d
        body: {index_filter: {range: {d: {gte: '2021'}}}}
        status: 200
        match: {? '' : {indices: [], fields: {}}}
      - do: POST /caps-a,caps-b/_field_caps?fields=d
        body: {index_filter: {term: {_index: caps-a}}}
        status: 200
        match: {? '' : {indices: [caps-a], fields: {d: {date: {type: date, searchable: true, aggregatable: true}}}}}
