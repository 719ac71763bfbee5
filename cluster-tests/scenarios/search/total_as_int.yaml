about: The total as a bare number.

indices: [total-int]

before:
  - {do: PUT /total-int, body: {settings: {number_of_replicas: 0}, mappings: {properties: {n: {type: long}}}}, status: 200}

scenarios:
  - name: hits that are not counted are -1
    steps:
      - {do: 'GET /total-int/_search?rest_total_hits_as_int=true&track_total_hits=false', status: 200, match: {hits.total: -1}}

  - name: a scroll must count
    steps:
      - do: GET /total-int/_search?scroll=1m&track_total_hits=false
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: disabling [track_total_hits] is not allowed in a scroll context;'}
