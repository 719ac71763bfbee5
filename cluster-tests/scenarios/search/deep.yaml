about: Queries of many levels.

indices: [deep]

differences:
  - {name: levels-of-operators, why: Each level takes stack; Tandem stops at 250.}

before:
  - {do: 'PUT /deep/_doc/1?refresh=true', body: {t: a b}, status: 201}

scenarios:
  - name: each change of operator in a simple query string is a level
    steps:
      - {do: POST /deep/_search, body: {query: {simple_query_string: {fields: [t], query: '${a+b|*125}a'}}}, status: 200, match: {hits.total.value: 1}}
      - do: POST /deep/_search
        body: {query: {simple_query_string: {fields: [t], query: '${a+b|*126}a'}}}
        differs: {name: levels-of-operators, tandem: {status: 400}, opensearch: {status: 200}}
