about: What OpenSearch Dashboards asks when it starts, and how it moves its objects to a new index.

indices: [.board_1, .board_2, .board]

scenarios:
  - name: the version of every node, and the plugins
    steps:
      - do: GET /_nodes?filter_path=nodes.*.version,nodes.*.http.publish_address,nodes.*.ip
        status: 200
        keys: {? '' : [nodes]}
        raw: ['"version":"3\.1\.0"', '"publish_address":"[^"]+:\d+"', '"ip":"[^"]+"']
      - {do: GET /, status: 200, match: {version.distribution: opensearch, version.number: 3.1.0}, types: {cluster_name: string}}
      - {do: 'GET /_cat/plugins?format=JSON&v=true', status: 200, types: {? '' : array}}

  - name: the first start creates the index behind an alias, and a second instance learns that it came late
    steps:
      - {do: GET /.board, status: 404, error: {type: index_not_found_exception}}
      - {do: PUT /_template/board_index_template:.board, body: {index_patterns: [.board-legacy]}, status: 200}
      - {do: 'GET /_cat/templates/board_index_template*?format=json', status: 200, match: {0.name: 'board_index_template:.board'}}
      - {do: DELETE /_template/board_index_template:.board, status: 200}
      - {do: 'GET /_cat/templates/board_index_template*?format=json', status: 200, match: {? '' : []}}
      - do: PUT /.board_1
        body: &definition
          settings: {number_of_shards: 1, auto_expand_replicas: 0-1}
          mappings: &mappings
            dynamic: strict
            _meta: {migrationMappingPropertyHashes: {chart: 0f1e2d, type: 3c4b5a}}
            properties:
              type: {type: keyword}
              migrationVersion: {type: object, dynamic: 'true'}
              references: {type: nested, properties: {id: {type: keyword}}}
              usage: {type: object, dynamic: 'false'}
              chart:
                properties:
                  state: {type: object, enabled: false}
                  source: {type: text, index: false}
                  columns: {type: keyword, index: false, doc_values: false}
        status: 200
      - {do: PUT /.board_1, body: *definition, status: 400, match: {error.type: resource_already_exists_exception, error.index: .board_1}}
      - {do: GET /_alias/.board, status: 404}
      - {do: POST /_aliases, body: {actions: [{add: {index: .board_1, alias: .board}}]}, status: 200}
      - {do: POST /.board_1/_refresh, status: 200}
      - {do: GET /.board, status: 200, match: {\.board_1.mappings: *mappings, \.board_1.aliases: {.board: {}}}}

  - name: an upgrade counts the old objects, copies them and moves the alias
    steps:
      - {do: PUT /.board_1, body: {aliases: {.board: {}}}, status: 200}
      - do: POST /.board/_bulk?refresh=true
        lines:
          - {index: {_id: 'chart:old'}}
          - {chart: {title: a}, migrationVersion: {chart: 7.0.0}}
          - {index: {_id: 'chart:new'}}
          - {chart: {title: b}, migrationVersion: {chart: 7.9.3}}
        status: 200
      - do: POST /.board/_count
        body: {query: {bool: {should: [{bool: {must: [{exists: {field: chart}}, {bool: {must_not: {term: {migrationVersion.chart: 7.9.3}}}}]}}]}}}
        status: 200
        match: {count: 1, _shards.failed: 0}
      - {do: PUT /.board_2, status: 200}
      - {do: 'POST /.board_1/_search?scroll=15m', body: {size: 100}, status: 200, length: {hits.hits: 2}, capture: {scroll: _scroll_id}}
      - {do: POST /_bulk, lines: [{index: {_index: .board_2, _id: 'chart:old'}}, {chart: {title: a}}], status: 200, match: {errors: false}}
      - {do: POST /_search/scroll, body: {scroll: 15m, scroll_id: '${scroll}'}, status: 200, length: {hits.hits: 0}}
      - {do: DELETE /_search/scroll, body: {scroll_id: '${scroll}'}, status: 200}
      - {do: POST /_aliases, body: {actions: [{remove: {index: .board_1, alias: .board}}, {add: {index: .board_2, alias: .board}}]}, status: 200}
      - {do: GET /_alias/.board, status: 200, keys: {? '' : [.board_2]}}

  - name: a plain index is copied by a task, and replaced by the alias in one step
    steps:
      - {do: 'PUT /.board/_doc/1?refresh=true', body: {type: chart}, status: 201}
      - {do: PUT /.board_1, status: 200}
      - do: 'POST /_reindex?refresh=true&wait_for_completion=false'
        body: {source: {index: .board, size: 100}, dest: {index: .board_1}}
        status: 200
        capture: {task: task}
      - {do: 'GET /_tasks/${task}', within_seconds: 20, status: 200, match: {completed: true, response.created: 1}, absent: [error]}
      - {do: POST /_aliases, body: {actions: [{remove_index: {index: .board}}, {add: {index: .board_1, alias: .board}}]}, status: 200}
      - {do: GET /.board/_doc/1, status: 200, match: {_index: .board_1}}

  - name: the template for the indices of tenants has the highest priority
    steps:
      - do: PUT /_index_template/board_tenants
        body: {index_patterns: ['.board_-*_*', '.board_0*_*', '.board_9*_*'], priority: 2147483647, template: {settings: {number_of_shards: 1}}}
        status: 200
      - {do: POST /_index_template/_simulate_index/.board_-17_sales_1, status: 200, match: {template.settings.index.number_of_shards: '1'}}
      - {do: DELETE /_index_template/board_tenants, status: 200}
