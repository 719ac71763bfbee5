about: Mappings that define a star tree.

indices: [star-tree]

scenarios:
  - name: a star tree over mapped fields is accepted, and aggregations answer
    steps:
      - do: PUT /star-tree
        body:
          settings: {index.composite_index: true, index.append_only.enabled: true}
          mappings:
            composite: {tree: {type: star_tree, config: {ordered_dimensions: [{name: status}, {name: missing}], metrics: [{name: size}]}}}
            properties: {status: {type: integer}, size: {type: integer}}
        status: 400
        match: {error.caused_by.reason: 'unknown dimension field [missing]'}
      - do: PUT /star-tree
        body:
          settings: {index.composite_index: true, index.append_only.enabled: true}
          mappings:
            composite: {tree: {type: star_tree, config: {ordered_dimensions: [{name: status}, {name: port}], metrics: [{name: size}]}}}
            properties: {status: {type: integer}, port: {type: integer}, size: {type: integer}}
        status: 200
      - {do: 'POST /star-tree/_doc?refresh=true', body: {status: 200, port: 80, size: 7}, status: 201}
      - {do: POST /star-tree/_search, body: {size: 0, aggs: {all: {sum: {field: size}}}}, status: 200, close: {aggregations.all.value: 7.0}}
