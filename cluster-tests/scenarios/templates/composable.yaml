about: Composable templates and their components.

indices: [tpl-logs-1, tpl-logs-2, tpl-other]

scenarios:
  - name: a template and its components make an index, and its creator has the last word
    steps:
      - do: PUT /_component_template/tpl-base
        body:
          template: {settings: {number_of_shards: 2, index.refresh_interval: 5s}, mappings: {dynamic: strict, properties: {a: {type: keyword}, o: {properties: {x: {type: long}}}}}, aliases: {tpl-al1: {}}}
          version: 3
          _meta: {k: v}
        status: 200
        match: {'': {acknowledged: true}}
      - {do: PUT /_component_template/tpl-over, body: {template: {settings: {index: {number_of_shards: 3}}, mappings: {properties: {a: {type: text}}}}}, status: 200}
      - do: PUT /_index_template/tpl-t1
        body: {index_patterns: [tpl-logs-*, tpl-x*], composed_of: [tpl-base, tpl-over], priority: 10, version: 7, template: {settings: {number_of_replicas: 0}, mappings: {properties: {o.y: {type: date}}}, aliases: {tpl-al2: {is_write_index: false}}}}
        status: 200
      - do: PUT /tpl-logs-1
        body: {settings: {number_of_shards: 1}, mappings: {properties: {d: {type: ip}}}, aliases: {tpl-al3: {}}}
        status: 200
      - do: GET /tpl-logs-1?flat_settings=true
        status: 200
        match:
          tpl-logs-1.aliases: {tpl-al1: {}, tpl-al2: {is_write_index: false}, tpl-al3: {}}
          tpl-logs-1.mappings: {dynamic: strict, properties: {a: {type: text}, d: {type: ip}, o: {properties: {x: {type: long}, y: {type: date}}}}}
          tpl-logs-1.settings.index\.number_of_shards: '1'
          tpl-logs-1.settings.index\.number_of_replicas: '0'
          tpl-logs-1.settings.index\.refresh_interval: 5s
      - {do: PUT /tpl-logs-2/_doc/1?refresh=true, body: {a: x, o: {x: 1}}, status: 201}
      - {do: GET /tpl-logs-2/_settings, status: 200, match: {tpl-logs-2.settings.index.number_of_shards: '3'}}
      - {do: PUT /tpl-logs-2/_doc/2, body: {unknown: 1}, status: 400}
      - {do: DELETE /_component_template/tpl-base, status: 400, error: {type: illegal_argument_exception, reason: 'component templates [tpl-base] cannot be removed as they are still in use by index templates [tpl-t1]'}}
      - {do: DELETE /_index_template/tpl-t1, status: 200, match: {'': {acknowledged: true}}}
      - {do: DELETE /_component_template/tpl-*, status: 200}

  - name: templates are shown as they were stored
    steps:
      - {do: PUT /_component_template/tpl-c, body: {template: {settings: {number_of_shards: 2}}, version: 3, _meta: {k: v}}, status: 200}
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: tpl-x*, composed_of: [tpl-c], priority: 1}, status: 200}
      - do: GET /_component_template/tpl-c?flat_settings=true
        status: 200
        match: {'': {component_templates: [{name: tpl-c, component_template: {template: {settings: {index: {number_of_shards: '2'}}}, version: 3, _meta: {k: v}}}]}}
      - do: GET /_index_template/tpl-*
        status: 200
        match: {'': {index_templates: [{name: tpl-t, index_template: {index_patterns: [tpl-x*], composed_of: [tpl-c], priority: 1}}]}}
      - {do: 'GET /_cat/templates/tpl-*?h=name,index_patterns,order,composed_of', status: 200, text: "tpl-t [tpl-x*] 1 [tpl-c]\n"}
      - {do: HEAD /_index_template/tpl-t, status: 200}
      - {do: HEAD /_component_template/tpl-c, status: 200}
      - {do: DELETE /_index_template/tpl-t, status: 200}
      - {do: DELETE /_component_template/tpl-c, status: 200}
      - {do: HEAD /_index_template/tpl-t, status: 404}
      - {do: GET /_index_template/tpl-t, status: 404, error: {type: resource_not_found_exception, reason: 'index template matching [tpl-t] not found'}}
      - {do: GET /_component_template/tpl-c, status: 404, error: {type: resource_not_found_exception, reason: 'component template matching [tpl-c] not found'}}
      - {do: GET /_index_template/tpl-t*, status: 404, match: {'': {index_templates: []}}}
      - {do: DELETE /_index_template/tpl-t, status: 404, error: {type: index_template_missing_exception, reason: 'index_template [tpl-t] missing'}}
      - {do: DELETE /_component_template/tpl-c*, status: 404, error: {type: index_template_missing_exception, reason: 'index_template [tpl-c*] missing'}}

  - name: the highest priority wins and no two templates may have the same for one name
    steps:
      - {do: PUT /_index_template/tpl-low, body: {index_patterns: [tpl-o*], priority: 1, template: {settings: {number_of_shards: 2}}}, status: 200}
      - {do: PUT /_index_template/tpl-high, body: {index_patterns: [tpl-oth*], priority: 2, template: {settings: {number_of_replicas: 0}}}, status: 200}
      - {do: PUT /tpl-other, status: 200}
      - {do: GET /tpl-other/_settings, status: 200, match: {tpl-other.settings.index.number_of_shards: '1', tpl-other.settings.index.number_of_replicas: '0'}}
      - do: PUT /_index_template/tpl-new
        body: {index_patterns: [tpl-other-a*], priority: 2}
        status: 400
        error:
          type: illegal_argument_exception
          reason: 'index template [tpl-new] has index patterns [tpl-other-a*] matching patterns from existing templates [tpl-high] with patterns (tpl-high => [tpl-oth*]) that have the same priority [2], multiple index templates may not match during index creation, please use a different priority'
      - {do: 'PUT /_index_template/tpl-low?create=true', body: {index_patterns: [tpl-q*]}, status: 400, error: {type: illegal_argument_exception, reason: 'index template [tpl-low] already exists'}}
      - {do: DELETE /_index_template/tpl-*, status: 200}

  - name: a simulation tells what an index would get
    steps:
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: [tpl-logs-*], priority: 1, template: {settings: {number_of_shards: 2}, mappings: {properties: {a: {type: keyword}}}}}, status: 200}
      - do: POST /_index_template/_simulate_index/tpl-logs-9
        status: 200
        match: {'': {template: {settings: {index: {number_of_shards: '2'}}, mappings: {properties: {a: {type: keyword}}}, aliases: {}}, overlapping: []}}
      - do: POST /_index_template/_simulate
        body: {index_patterns: [tpl-logs-9*], priority: 2, template: {settings: {number_of_shards: 7}}}
        status: 200
        match: {'': {template: {settings: {index: {number_of_shards: '7'}}, aliases: {}}, overlapping: [{name: tpl-t, index_patterns: [tpl-logs-*]}]}}
      - {do: POST /_index_template/_simulate/tpl-t, status: 200, match: {template.settings.index.number_of_shards: '2'}}
      - {do: POST /_index_template/_simulate_index/nothing-for-me, status: 200, match: {'': {}}}
      - {do: POST /_index_template/_simulate/tpl-nope, status: 400, error: {type: illegal_argument_exception, reason: 'unable to simulate template [tpl-nope] that does not exist'}}
      - {do: POST /_index_template/_simulate, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: either index name or index template body must be specified for simulation;'}}
      - {do: DELETE /_index_template/tpl-t, status: 200}

  - name: what cannot be a template is refused
    steps:
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: [q], composed_of: [tpl-missing]}, status: 400, error: {type: invalid_index_template_exception, reason: 'index_template [tpl-t] invalid, cause [index template [tpl-t] specifies component templates [tpl-missing] that do not exist]'}}
      - {do: PUT /_index_template/tpl-t, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'Required [index_patterns]'}}
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: []}, status: 400, error: {type: illegal_argument_exception, reason: 'There must be at least one pattern, zero given'}}
      - {do: PUT /_index_template/tpl-t, send_text: '{"index_patterns": ["q"], "foo": 1}', headers: {Content-Type: application/json}, status: 400, error: {type: x_content_parse_exception, reason: '[1:27] [index_template] unknown field [foo]'}}
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: [q], template: {settings: {index.nope: 1}}}, status: 400, error: {type: settings_exception, like: '^unknown setting \[index\.nope\]'}}
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: [_q*]}, status: 400, error: {type: invalid_index_template_exception, reason: "index_template [tpl-t] invalid, cause [Validation Failed: 1: index_pattern [_q*] must not start with '_';]"}}
      - {do: PUT /_index_template/tpl-T, body: {index_patterns: [q]}, status: 400, error: {type: invalid_index_template_exception, reason: 'index_template [tpl-T] invalid, cause [Validation Failed: 1: name must be lower cased;]'}}
      - {do: PUT /_index_template/tpl-t, body: {index_patterns: [q], priority: -1}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: index template priority must be >= 0;'}}
      - {do: PUT /_component_template/tpl-c, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'Required [template]'}}

  - name: a legacy and a composable template for the same names warn of each other
    steps:
      - {do: PUT /_template/tpl-old, body: {index_patterns: [tpl-w*]}, status: 200, header_absent: [warning]}
      - do: PUT /_index_template/tpl-new
        body: {index_patterns: [tpl-w*, tpl-v*], template: {}}
        status: 200
        header: {warning: 'index template \[tpl-new\] has index patterns \[tpl-w\*, tpl-v\*\] matching patterns from existing older templates \[tpl-old\] with patterns \(tpl-old => \[tpl-w\*\]\); this template \[tpl-new\] will take precedence'}
      - do: PUT /_template/tpl-old
        body: {index_patterns: [tpl-v*]}
        status: 200
        header: {warning: 'legacy template \[tpl-old\] has index patterns \[tpl-v\*\] matching patterns from existing composable templates \[tpl-new\] .* may be ignored in favor of a composable template'}
      - {do: GET /_index_template/tpl-new, status: 200, match: {index_templates.0.index_template: {index_patterns: [tpl-w*, tpl-v*], template: {}, composed_of: []}}}
      - {do: DELETE /_template/tpl-old, status: 200}
      - {do: DELETE /_index_template/tpl-new, status: 200}
