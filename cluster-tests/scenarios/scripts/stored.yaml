about: Stored scripts, and trying a script.

indices: [stored-a]

scenarios:
  - name: a script is stored, shown and deleted, and compiled if a context is named
    steps:
      - {do: PUT /_scripts/a, body: {script: {lang: painless, source: ctx._source.n += params.by}}, status: 200}
      - {do: GET /_scripts/a, status: 200, match: {? '' : {_id: a, found: true, script: {lang: painless, source: ctx._source.n += params.by}}}}
      - {do: PUT /_scripts/t, body: {script: {lang: mustache, source: {query: {match: {t: '{{q}}'}}}}}, status: 200}
      - do: GET /_scripts/t
        status: 200
        match: {? '' : {_id: t, found: true, script: {lang: mustache, source: '{"query":{"match":{"t":"{{q}}"}}}', options: {content_type: application/json; charset=UTF-8}}}}
      - {do: GET /_scripts/none, status: 404, match: {? '' : {_id: none, found: false}}}
      - do: DELETE /_scripts/none
        status: 404
        match: {error.type: resource_not_found_exception, error.reason: 'stored script [none] does not exist and cannot be deleted'}
      - do: PUT /_scripts/b
        body: {script: {source: '1'}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: must specify lang for stored script}
      - do: PUT /_scripts/b
        body: {script: {lang: painless}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: must specify source for stored script}
      - do: PUT /_scripts/b
        body: {script: {lang: painless, source: ''}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: source cannot be empty}
      - do: PUT /_scripts/b
        body: {script: {lang: '', source: '1'}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: lang cannot be empty}
      - do: PUT /_scripts/b
        body: {script: {lang: x, source: '1'}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'unable to put stored script with unsupported lang [x]'}
      - do: PUT /_scripts/b
        body: {script: '1'}
        status: 400
        match: {error.type: parsing_exception, error.reason: 'unexpected token [VALUE_STRING], expected [{, <source>]'}
      - {do: PUT /_scripts/b, body: {x: '1'}, status: 400, match: {error.type: parsing_exception, error.reason: 'unexpected field [x], expected [script]'}}
      - {do: PUT /_scripts/b, status: 400, match: {error.type: parse_exception, error.reason: request body is required}}
      - do: PUT /_scripts/b
        body: {script: {lang: painless, source: '1', options: {a: b}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'illegal compiler options [{a=b}] specified'}
      - {do: PUT /_scripts/b, body: {script: {lang: painless, source: 1 +}}, status: 200}
      - do: PUT /_scripts/b/score
        body: {script: {lang: painless, source: ctx.a}}
        status: 400
        match: {error.type: script_exception, error.reason: compile error}
      - {do: PUT /_scripts/b/score, body: {script: {lang: painless, source: _score * 2}}, status: 200}
      - do: PUT /_scripts/b/nope
        body: {script: {lang: painless, source: '1'}}
        status: 400
        match: {error.type: illegal_argument_exception, error.caused_by.reason: 'Unknown context [nope]'}
      - do: PUT /_scripts/b/template
        body: {script: {lang: mustache, source: '{{#a}}'}}
        status: 400
        match: {error.type: script_exception, error.reason: 'Failed to close ''a'' tag @[query-template:1]'}
      - do: PUT /_scripts/b/score
        body: {script: {lang: mustache, source: a}}
        status: 400
        match: {error.type: illegal_argument_exception, error.caused_by.reason: 'mustache engine does not know how to handle context [score]'}
      - do: PUT /_scripts/b%23
        body: {script: {lang: painless, source: '1'}}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: id cannot contain ''#'' for stored script;'}
      - {do: DELETE /_scripts/a, status: 200}
      - {do: DELETE /_scripts/t, status: 200}
      - {do: DELETE /_scripts/b, status: 200}
      - {do: GET /_scripts/a, status: 404, match: {? '' : {_id: a, found: false}}}

  - name: a script is tried alone or on a document
    steps:
      - {do: POST /_scripts/painless/_execute, body: {script: {source: params.a / 4.0, params: {a: 1}}}, status: 200, match: {? '' : {result: '0.25'}}}
      - {do: POST /_scripts/painless/_execute, body: {script: {source: 'null'}}, status: 200, match: {? '' : {result: 'null'}}}
      - do: POST /_scripts/painless/_execute
        body: {script: {id: a}}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: only inline scripts are supported;'}
      - {do: POST /_scripts/painless/_execute, body: {}, status: 400, match: {error.type: illegal_argument_exception, error.reason: 'Required [script]'}}
      - do: POST /_scripts/painless/_execute
        body: {script: {source: 'true'}, context: filter, context_setup: {}}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: index is a required parameter for current context;2: document is a required parameter for current context;'}
      - {do: PUT /stored-a/_doc/1?refresh=true, body: {z: 1.1, n: 1, t: a b}, status: 201}
      - do: POST /_scripts/painless/_execute
        body: {script: {source: 'doc[''n''].value > 3'}, context: filter, context_setup: {index: stored-a, document: {n: 4}}}
        status: 200
        match: {? '' : {result: true}}
      - do: POST /_scripts/painless/_execute
        body: {script: {source: 'doc[''n''].value / -3.0 + _score'}, context: score, context_setup: {index: stored-a, document: {n: 4}}}
        status: 200
        close: {result: -1.3333333333333333}
      - do: POST /_scripts/painless/_execute
        body: {script: {source: _score}, context: score, context_setup: {index: stored-a, document: {t: a}, query: {match: {t: a}}}}
        status: 200
        close: {result: 0.13076457381248474}
