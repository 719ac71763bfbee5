about: Mustache search templates.

indices: [templated-a]

scenarios:
  - name: tags, sections and functions are rendered
    steps:
      - do: POST /_render/template
        body: {params: {s: "a\"b\\\n/é ~*", n: 1.0, big: 1.0e+21, f: false, nul: null, w: word}, source: '{"v":"{{s}}|{{{w}}}|{{&w}}|{{ n }}|{{big}}|{{nul}}|{{no}}|{{f}}{{! c }}"}'}
        status: 200
        match: {? '' : {template_output: {v: "a\"b\\\n/é ~*|word|word|1.0|1.0E21|||false"}}}
      - do: POST /_render/template
        body: {params: {l: [x", 2, null], m: {k: v, l: [1, 2]}, o: [{k: 1}, {k: 2, last: true}], a.b: 7}, source: '{"v":"{{l}}|{{m}}|{{l.0}}|{{l.size}}|{{o.1.k}}|{{a.b}}|{{m.size}}"}'}
        status: 200
        match: {? '' : {template_output: {v: '{0=x", 1=2, 2=null}|{k=v, l=[1, 2]}|x"|3|2|7|'}}}
      - do: POST /_render/template
        body: {params: {z: 0, e: '', f: false, fs: 'false', nul: null, el: [], em: {}, w: word}, source: '{"v":"{{#z}}+z{{/z}}{{^z}}-z{{/z}}{{#e}}+e{{/e}}{{^e}}-e{{/e}}{{#f}}+f{{/f}}{{^f}}-f{{/f}}{{#fs}}+fs{{/fs}}{{^fs}}-fs{{/fs}}{{#nul}}+nul{{/nul}}{{^nul}}-nul{{/nul}}{{#el}}+el{{/el}}{{^el}}-el{{/el}}{{#em}}+em{{/em}}{{^em}}-em{{/em}}{{#w}}+w{{/w}}{{^w}}-w{{/w}}{{#no}}+no{{/no}}{{^no}}-no{{/no}}"}'}
        status: 200
        match: {? '' : {template_output: {v: +z-e-f+fs-nul-el+em+w-no}}}
      - do: POST /_render/template
        body: {params: {m: {k: v, l: [1, 2]}, o: [{k: 1}, {k: 2, last: true}], w: word}, source: '{"v":"{{#o}}{{k}}{{w}}{{^last}},{{/last}}{{/o}}{{#w}}{{.}}{{/w}}{{#m}}{{k}}{{/m}}"}'}
        status: 200
        match: {? '' : {template_output: {v: '1word,2wordwordv'}}}
      - do: POST /_render/template
        body: {params: {l: [x", 2, null], m: {k: v, l: [1, 2]}, w: word}, source: '{"v":"{{#join}}m.l{{/join}}|{{#join}}w{{/join}}|{{#join}}no{{/join}}|{{#join delimiter='' or ''}}m.l{{/join delimiter='' or ''}}"}'}
        status: 200
        match: {? '' : {template_output: {v: '1,2|w|no|1 or 2'}}}
      - do: POST /_render/template
        body: {params: {l: [x", 2, null], m: {k: v, l: [1, 2]}, w: word}, source: '{"v":"{{#toJson}}w{{/toJson}}|{{#toJson}}no{{/toJson}}|{{#tojson}}m.l{{/tojson}}|{{#m.l}}{{#toJson}}.{{/toJson}}{{/m.l}}"}'}
        status: 200
        match: {? '' : {template_output: {v: 'word||[1,2]|12'}}}
      - do: POST /_render/template
        body: {params: {s: "a\"b\\\n/é ~*"}, source: '{"v":"{{#url}}{{s}} x{{/url}}"}'}
        status: 200
        match: {? '' : {template_output: {v: a%5C%22b%5C%5C%5Cn%2F%C3%A9+%7E*+x}}}
      - do: POST /_render/template
        body: {params: {w: word}, source: '{"v":"{{=<% %>=}}<%w%>{{w}}"}'}
        status: 200
        match: {? '' : {template_output: {v: 'word{{w}}'}}}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{#a}}"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Failed to close ''a'' tag @[query-template:1]'}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{/a}}"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Mismatched start/end tags: null != a in query-template:1 @[query-template:1]'}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{#a}}{{/b}}"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Mismatched start/end tags: a != b in query-template:1 @[query-template:1]'}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{a"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Improperly closed variable @[query-template:1]'}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{}}"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Empty mustache @[query-template:1]'}
      - do: POST /_render/template
        body: {params: {}, source: '{"v":"{{#join}}{{/join}}"}'}
        status: 400
        match: {error.type: script_exception, error.reason: 'Mustache function [join] must contain one and only one identifier'}
      - do: POST /_render/template
        body: {source: '{"query":{{#toJson}}q{{/toJson}},"size":{{n}}}', params: {q: {term: {a: b}}, n: 1}}
        status: 200
        match: {? '' : {template_output: {query: {term: {a: b}}, size: 1}}}
      - {do: POST /_render/template/t, status: 400, match: {error.type: parse_exception, error.reason: request body or source parameter is required}}
      - do: POST /_render/template
        body: {id: none}
        status: 404
        match: {error.type: resource_not_found_exception, error.reason: 'unable to find script [none] in cluster state'}
      - do: POST /_render/template
        body: {}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: template is missing;2: template''s script type is missing;'}
      - do: POST /_render/template
        body: {x: 1}
        status: 400
        match: {error.type: x_content_parse_exception, error.reason: '[1:2] [search_template] unknown field [x]'}
      - do: POST /_render/template
        body: {source: ''}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: template is missing;'}
      - {do: POST /_render/template, body: {inline: {size: '{{n}}'}}, status: 200, match: {? '' : {template_output: {size: ''}}}}

  - name: inline and stored templates are searched
    steps:
      - {do: PUT /_scripts/t, body: {script: {lang: mustache, source: {query: {match: {t: '{{q}}'}}}}}, status: 200}
      - {do: POST /_render/template/t, body: {params: {q: x}}, status: 200, match: {? '' : {template_output: {query: {match: {t: x}}}}}}
      - do: POST /templated-a/_bulk?refresh=true&filter_path=errors
        lines: [{index: {_id: '1'}}, {t: a, n: 1, d: '2020-01-01'}, {index: {_id: '2'}}, {t: a b, n: 2}, {index: {_id: '3'}}, {t: a b c, n: 3}]
        status: 200
        match: {? '' : {errors: false}}
      - do: POST /templated-a/_search/template?size=1&rest_total_hits_as_int=true
        body: {id: t, params: {q: c}}
        status: 200
        match: {hits.total: 1, hits.hits.0._id: '3'}
      - do: POST /templated-a/_msearch/template
        lines: [{}, {id: t, params: {q: c}}, {}, {id: none}, {}, {source: '{'}]
        status: 200
        match: {responses.0.hits.hits.0._id: '3', responses.0.status: 200, responses.1.status: 404, responses.2.status: 400}
      - {do: DELETE /_scripts/t, status: 200}
