about: A query on _index also knows an index by its aliases.

indices: [named-a, named-b]

before:
  - {do: PUT /named-a, body: {aliases: {named-first: {}}}, status: 200}
  - {do: 'PUT /named-a/_doc/1?refresh', body: {n: 1}, status: 201}
  - {do: 'PUT /named-b/_doc/1?refresh', body: {n: 2}, status: 201}

scenarios:
  - name: terms and patterns match aliases
    steps:
      - {do: 'POST /named-a,named-b/_count', body: {query: {term: {_index: named-first}}}, status: 200, match: {count: 1}}
      - {do: 'POST /named-a,named-b/_count', body: {query: {terms: {_index: [named-first, named-b]}}}, status: 200, match: {count: 2}}
      - {do: 'POST /named-a,named-b/_count', body: {query: {prefix: {_index: named-f}}}, status: 200, match: {count: 1}}
      - {do: 'POST /named-a,named-b/_count', body: {query: {term: {_index: _all}}}, status: 200, match: {count: 2}}

  - name: a cached count does not outlive its alias
    steps:
      - {do: POST /named-a/_count, body: {query: {term: {_index: named-first}}}, status: 200, match: {count: 1}}
      - {do: DELETE /named-a/_alias/named-first, status: 200}
      - {do: POST /named-a/_count, body: {query: {term: {_index: named-first}}}, status: 200, match: {count: 0}}
