about: Queries on metadata fields and less common field types, and the values that their parameters refuse.

indices: [query-on-types]

before:
  - do: PUT /query-on-types
    body:
      settings: {number_of_shards: 1, number_of_replicas: 0}
      mappings:
        properties:
          title: {type: text}
          body: {type: text}
          number: {type: integer}
          constant: {type: constant_keyword, value: apple}
          flat: {type: flat_object}
          relation: {type: join, relations: {question: answer}}
          period: {type: date_range}
          area: {type: geo_shape}
    status: 200
  - do: PUT /query-on-types/_doc/1?refresh=true&routing=north
    body: {title: fox, body: fox, number: 1, constant: apple, flat: {a: Pear}, relation: question, period: {gte: '2020-01-01'}, area: POINT (-160 1)}
    status: 201

scenarios:
  - name: a term of _index or of a constant keyword is a pattern
    steps:
      - do: POST /query-on-types/_search
        body: {query: {term: {_index: query-on-*}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {terms: {_index: [other, query-on-*]}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {match: {_index: query-on-*}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {term: {_index: other-*}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /query-on-types/_search
        body: {query: {term: {constant: app*}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {term: {constant: app}}}
        status: 200
        match: {hits.total.value: 0}

  - name: a join field takes patterns and fuzzy terms
    steps:
      - do: POST /query-on-types/_search
        body: {query: {prefix: {relation: que}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {wildcard: {relation: '*tion'}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {regexp: {relation: q.*}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {fuzzy: {relation: questoin}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {match_bool_prefix: {relation: question}}}
        status: 200
        match: {hits.total.value: 1}

  - name: match_bool_prefix finds a whole value of a flat path or a metadata field
    steps:
      - do: POST /query-on-types/_search
        body: {query: {match_bool_prefix: {flat.a: Pear}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {match_bool_prefix: {flat.a: Pe}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /query-on-types/_search
        body: {query: {multi_match: {query: '1', fields: [_id, title], type: bool_prefix}}}
        status: 200
        match: {hits.total.value: 1}

  - name: case_insensitive applies to every field of texts, and numbers refuse it
    steps:
      - do: POST /query-on-types/_search
        body: {query: {term: {_index: {value: QUERY-ON-TYPES, case_insensitive: true}}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {term: {_routing: {value: NORTH, case_insensitive: true}}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {term: {relation: {value: QUESTION, case_insensitive: true}}}}
        status: 200
        match: {hits.total.value: 1}
      - do: POST /query-on-types/_search
        body: {query: {term: {unmapped: {value: x, case_insensitive: true}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /query-on-types/_search
        body: {query: {term: {number: {value: 1, case_insensitive: true}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'of type .integer., does not support case insensitive term queries'}

  - name: boosts and tie breakers that would spoil scores are refused
    steps:
      - do: POST /query-on-types/_search
        body: {query: {multi_match: {query: fox, fields: ['title^-1']}}}
        status: 400
        regex: {error.root_cause.0.reason: '^negative .boost. are not allowed'}
      - do: POST /query-on-types/_search
        body: {query: {query_string: {query: fox, fields: ['title^-1']}}}
        status: 400
        regex: {error.root_cause.0.reason: '^negative .boost. are not allowed'}
      - do: POST /query-on-types/_search
        body: {query: {multi_match: {query: fox, fields: ['title^NaN']}}}
        status: 400
        regex: {error.root_cause.0.reason: 'boost must be a positive float, got NaN'}
      - do: POST /query-on-types/_search
        body: {query: {match: {title: {query: fox, boost: 1.0e+39}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'boost must be a positive float, got Infinity'}
      - do: POST /query-on-types/_search
        body: {query: {dis_max: {queries: [{match: {title: fox}}], tie_breaker: -1}}}
        status: 400
        regex: {error.root_cause.0.reason: 'tieBreakerMultiplier must be in'}
      - do: POST /query-on-types/_search
        body: {query: {multi_match: {query: fox, fields: [title, body], tie_breaker: 2}}}
        status: 400
        regex: {error.root_cause.0.reason: 'tieBreakerMultiplier must be in'}
      - do: POST /query-on-types/_search
        body: {query: {query_string: {query: fox, fields: [title, body], tie_breaker: 2}}}
        status: 400
        regex: {error.root_cause.0.reason: 'tieBreakerMultiplier must be in'}
      - do: POST /query-on-types/_search
        body: {query: {multi_match: {query: fox, fields: [title, unmapped], tie_breaker: 2}}}
        status: 200
        match: {hits.total.value: 1}

  - name: field_value_factor refuses a metadata field without numbers
    steps:
      - do: POST /query-on-types/_search
        body: {query: {function_score: {field_value_factor: {field: _routing, missing: 1}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'Fielddata is not supported on field ._routing.'}

  - name: a reversed range on a date_range field is refused
    steps:
      - do: POST /query-on-types/_search
        body: {query: {range: {period: {gte: '2021-01-01', lt: '2020-01-01'}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'value .1609459200000. is greater than'}
      - do: POST /query-on-types/_search
        body: {query: {range: {period: {gte: '2020-01-01', lt: '2020-01-01'}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /query-on-types/_search
        body: {query: {range: {period: {gte: '2020-01-01', lte: '2020-01-01'}}}}
        status: 200
        match: {hits.total.value: 1}

  - name: the lengths of AUTO must ascend
    steps:
      - do: POST /query-on-types/_search
        body: {query: {fuzzy: {title: {value: fox, fuzziness: 'AUTO:5,2'}}}}
        status: 400
        regex: {error.root_cause.0.reason: '^fuzziness wrongly configured'}

  - name: the point of a shape query must lie on earth
    steps:
      - do: POST /query-on-types/_search
        body: {query: {geo_shape: {area: {shape: {type: point, coordinates: [200, 1]}}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'invalid longitude 200.0; must be between -180.0 and 180.0'}
      - do: POST /query-on-types/_search
        body: {query: {geo_shape: {area: {shape: {type: multipoint, coordinates: [[1, 1], [1, 100]]}}}}}
        status: 400
        regex: {error.root_cause.0.reason: 'invalid latitude 100.0'}
      - do: POST /query-on-types/_search
        body: {query: {geo_shape: {area: {shape: {type: point, coordinates: [-160, 1]}}}}}
        status: 200
        match: {hits.total.value: 1}
