about: Storing and selecting search pipelines.

indices: [piped-a]

scenarios:
  - name: a pipeline is chosen by parameter, body or index setting
    steps:
      - {do: PUT /piped-a/_doc/1, body: {z: 1.1, n: 1, t: a b}, status: 201}
      - {do: GET /_search/pipeline/none, status: 404, match: {? '' : {}}}
      - {do: PUT /_search/pipeline/p, body: {description: d, version: 3, phase_results_processors: []}, status: 200}
      - {do: 'GET /_search/pipeline/p*,q', status: 200, match: {? '' : {p: {description: d, version: 3, phase_results_processors: []}}}}
      - {do: DELETE /_search/pipeline/none, status: 404, match: {error.type: resource_not_found_exception, error.reason: 'pipeline [none] is missing'}}
      - do: PUT /_search/pipeline/q
        body: {x: 1}
        status: 400
        match: {error.type: parse_exception, error.reason: 'pipeline [q] doesn''t support one or more provided configuration parameters [x]'}
      - do: PUT /_search/pipeline/q
        body: {version: x}
        status: 400
        match: {error.type: parse_exception, error.reason: '[version] property cannot be converted to an int [x]'}
      - do: GET /piped-a/_search?search_pipeline=none
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: Pipeline none is not defined}
      - do: GET /piped-a/_search?search_pipeline=p
        body: {search_pipeline: {}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: Both named and inline search pipeline were specified. Please only specify one or the other.}
      - {do: 'GET /piped-a/_search?search_pipeline=p&filter_path=timed_out', body: {search_pipeline: none}, status: 200, match: {? '' : {timed_out: false}}}
      - do: GET /piped-a/_search
        body: {search_pipeline: {x: 1}}
        status: 400
        match: {error.type: parse_exception, error.reason: 'pipeline [_ad_hoc_pipeline] doesn''t support one or more provided configuration parameters [x]'}
      - {do: PUT /piped-a/_settings, body: {index.search.default_pipeline: none}, status: 200}
      - {do: GET /piped-a/_search, status: 400, match: {error.type: illegal_argument_exception, error.reason: Pipeline none is not defined}}
      - {do: 'GET /piped-a/_search?search_pipeline=_none&filter_path=timed_out', status: 200, match: {? '' : {timed_out: false}}}
      - {do: DELETE /_search/pipeline/p, status: 200}
      - {do: 'GET /_search/pipeline/p*,q', status: 404, match: {? '' : {}}}
