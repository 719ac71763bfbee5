about: A finished last word, a field that is named twice, and a box round the world.

indices: [tokens-edges]

before:
  - do: PUT /tokens-edges
    body: {mappings: {properties: {title: {type: text}, typed: {type: search_as_you_type}, place: {type: geo_point}}}}
    status: 200
  - {do: 'PUT /tokens-edges/_doc/1?refresh=true', body: {title: reduced, typed: big redwood, place: {lat: 10, lon: 20}}, status: 201}

scenarios:
  - name: match_bool_prefix takes the last word as a prefix only if nothing follows it
    steps:
      - {do: POST /tokens-edges/_count, body: {query: {match_bool_prefix: {title: red}}}, status: 200, match: {count: 1}}
      - {do: POST /tokens-edges/_count, body: {query: {match_bool_prefix: {title: 'red '}}}, status: 200, match: {count: 0}}
      - {do: POST /tokens-edges/_count, body: {query: {match_bool_prefix: {title: 'a red!'}}}, status: 200, match: {count: 0}}
      - {do: POST /tokens-edges/_count, body: {query: {match_bool_prefix: {title: 'reduced '}}}, status: 200, match: {count: 1}}
      - do: POST /tokens-edges/_count
        body: {query: {multi_match: {query: 'big red ', type: bool_prefix, operator: and, fields: [typed, typed._2gram]}}}
        status: 200
        match: {count: 0}

  - name: a field that is named twice counts once
    steps:
      - do: POST /tokens-edges/_search
        body: {query: {multi_match: {query: reduced, type: most_fields, fields: ['*', title^3]}}}
        status: 200
        close: {hits.max_score: 0.3922937}
      - do: POST /tokens-edges/_search
        body: {query: {multi_match: {query: reduced, type: most_fields, fields: [title^2, title^3]}}}
        status: 200
        close: {hits.max_score: 0.3922937}
      - do: POST /tokens-edges/_search
        body: {query: {query_string: {query: reduced, fields: ['*', title^3]}}}
        status: 200
        close: {hits.max_score: 0.3922937}
      - do: POST /tokens-edges/_search
        body: {query: {simple_query_string: {query: reduced, fields: ['*', title^3]}}}
        status: 200
        close: {hits.max_score: 0.3922937}

  - name: a coerced box of 360 degrees has all longitudes
    steps:
      - do: POST /tokens-edges/_count
        body: {query: {geo_bounding_box: {place: {top: 50, left: -190, bottom: -50, right: 170}, validation_method: COERCE}}}
        status: 200
        match: {count: 1}
      - do: POST /tokens-edges/_count
        body: {query: {geo_bounding_box: {place: {top: 50, left: -190, bottom: -50, right: 10}, validation_method: COERCE}}}
        status: 200
        match: {count: 0}
