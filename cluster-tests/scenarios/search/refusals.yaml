about: How malformed counts and multi-searches are refused.

indices: [refusal-a]

before:
  - {do: PUT /refusal-a, status: 200}

scenarios:
  - name: a count reports a malformed query as a failure to parse
    steps:
      - do: POST /refusal-a/_count
        body: {query: {bool: {foo: 1}}}
        status: 400
        match: {error.type: parsing_exception, error.reason: Failed to parse, error.caused_by.type: x_content_parse_exception}

  - name: the min_score of a count must be a number
    steps:
      - do: GET /refusal-a/_count?min_score=x
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Failed to parse float parameter [min_score] with value [x]'}

  - name: conflicting options in one search fail a whole multi-search
    steps:
      - do: POST /refusal-a/_msearch
        lines: [{}, {size: 0}, {}, {pit: {id: x}}]
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: [indices] cannot be used with point in time;'}
