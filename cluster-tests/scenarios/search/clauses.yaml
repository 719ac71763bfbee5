about: How many clauses a query may have.

indices: [clause-a]
settings: [indices.query.bool.max_clause_count]

before:
  - {do: PUT /clause-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {t: {type: text}, k: {type: keyword}}}}, status: 200}
  - {do: PUT /clause-a/_doc/1?refresh=true, body: {t: a b, k: a}, status: 201}

scenarios:
  - name: the limit can be changed, and is told
    steps:
      - {do: GET /clause-a/_search, body: {query: {match: {t: a b c d}}}, status: 200, match: {hits.total.value: 1}}
      - {do: PUT /_cluster/settings, body: {transient: {indices.query.bool.max_clause_count: 3}}, status: 200}
      - do: GET /clause-a/_search
        body: {query: {match: {t: a b c d}}}
        status: 400
        error: {type: search_phase_execution_exception, root: query_shard_exception}
        match: {error.root_cause.0.reason: 'failed to create query: maxClauseCount is set to 3', error.failed_shards.0.reason.caused_by: {type: too_many_clauses, reason: maxClauseCount is set to 3}}
      - do: GET /clause-a/_search
        body: {query: {bool: {must: [{term: {k: a}}, {term: {k: b}}], filter: [{term: {k: c}}], must_not: [{term: {k: d}}]}}}
        status: 400
        error: {type: search_phase_execution_exception, root: query_shard_exception}
      - do: GET /clause-a/_search
        body: {query: {query_string: {default_field: t, query: a b c d}}}
        status: 400
        error: {type: search_phase_execution_exception, root: query_shard_exception}
        match: {error.root_cause.0.reason: 'Failed to parse query [a b c d]', error.failed_shards.0.reason.caused_by.reason: "Cannot parse 'a b c d': too many boolean clauses"}
      - {do: GET /clause-a/_count, body: {query: {match: {t: a b c d}}}, status: 400, error: {type: search_phase_execution_exception, root: query_shard_exception}}

  - name: phrases and lists of terms are one clause
    steps:
      - {do: PUT /_cluster/settings, body: {transient: {indices.query.bool.max_clause_count: 3}}, status: 200}
      - {do: GET /clause-a/_search, body: {query: {match: {t: a b c}}}, status: 200, match: {hits.total.value: 1}}
      - {do: GET /clause-a/_search, body: {query: {match_phrase: {t: a b c d}}}, status: 200, match: {hits.total.value: 0}}
      - {do: GET /clause-a/_search, body: {query: {terms: {k: [a, b, c, d]}}}, status: 200, match: {hits.total.value: 1}}

  - name: there is always one at least
    steps:
      - do: PUT /_cluster/settings
        body: {transient: {indices.query.bool.max_clause_count: 0}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Failed to parse value [0] for setting [indices.query.bool.max_clause_count] must be >= 1'}

  - name: parts of nested queries are counted together
    steps:
      - {do: PUT /_cluster/settings, body: {transient: {indices.query.bool.max_clause_count: 3}}, status: 200}
      - {do: GET /clause-a/_search, body: {query: {bool: {must: [{bool: {should: [{term: {k: a}}, {term: {k: b}}]}}, {bool: {should: [{term: {t: a}}, {term: {t: c}}]}}]}}}, status: 200, match: {hits.total.value: 1}}
      - do: GET /clause-a/_search
        body: {query: {bool: {must: [{bool: {should: [{term: {k: a}}, {term: {k: b}}, {term: {k: c}}]}}, {bool: {should: [{term: {t: a}}, {term: {t: c}}]}}]}}}
        status: 500
        error: {type: search_phase_execution_exception, root: too_many_nested_clauses}
        match: {error.root_cause.0.reason: Query contains too many nested clauses; maxClauseCount is set to 3}
      - do: GET /clause-a/_search
        body: {query: {dis_max: {queries: [{match: {t: a b c}}, {match: {k: a}}, {match_phrase: {t: a b}}]}}}
        status: 500
        error: {type: search_phase_execution_exception, root: too_many_nested_clauses}
      - {do: GET /clause-a/_search, body: {query: {dis_max: {queries: [{match: {t: a b}}, {match: {t: a c}}]}}}, status: 200, match: {hits.total.value: 1}}

  - name: what is indexed and a column counts twice
    steps:
      - {do: PUT /_cluster/settings, body: {transient: {indices.query.bool.max_clause_count: 3}}, status: 200}
      - {do: PUT /clause-a/_mapping, body: {properties: {n: {type: long}}}, status: 200}
      - {do: GET /clause-a/_search, body: {query: {bool: {must: [{term: {n: 1}}, {range: {n: {gt: 0}}}]}}}, status: 200, match: {hits.total.value: 0}}
      - do: GET /clause-a/_search
        body: {query: {bool: {must: [{term: {n: 1}}, {range: {n: {gt: 0}}}, {term: {n: 2}}]}}}
        status: 500
        error: {type: search_phase_execution_exception, root: too_many_nested_clauses}
