about: The mappings that OpenSearch added after 3.1.

indices: [newer-a]

differences:
  - {name: dotted-fields, why: 'In `fields`, OpenSearch gives a dotted field the value of the field that its name begins with.'}
  - {name: client-error, why: OpenSearch answers 500 for a mistake of the client.}
  - {name: dotted-template, why: OpenSearch maps the last part of the name at the root and times out.}

scenarios:
  - name: without objects a name can be a field and the beginning of another
    steps:
      - {do: PUT /newer-a, body: {mappings: {disable_objects: true, properties: {cpu: {type: long}, cpu.idle: {type: long}}}}, status: 200}
      - {do: PUT /newer-a/_doc/1, body: {cpu: 1, cpu.idle: 2, disk.free: 3}, status: 201}
      - {do: 'PUT /newer-a/_doc/2?refresh', body: {disk: {free: 4}}, status: 201}
      - {do: PUT /newer-a/_mapping, body: {disable_objects: true, properties: {cpu.idle.max: {type: long}}}, status: 200}
      - do: GET /newer-a/_mapping
        status: 200
        match: {newer-a.mappings.disable_objects: true}
        keys: {newer-a.mappings.properties: [cpu, cpu.idle, cpu.idle.max, disk.free]}
      - do: POST /newer-a/_search
        body: {sort: [disk.free], fields: ['*'], aggs: {free: {sum: {field: disk.free}}}}
        status: 200
        match: {aggregations.free.value: 7.0}
        differs:
          name: dotted-fields
          tandem: {match: {hits.hits.0.fields: {cpu: [1], cpu.idle: [2], disk.free: [3]}}}
          opensearch: {match: {hits.hits.0.fields: {cpu: [1], cpu.idle: [1], disk.free: [3]}}}
      - {do: GET /newer-a/_mapping/field/cpu.idle, status: 200, match: {newer-a.mappings: {cpu.idle: {full_name: cpu.idle, mapping: {cpu.idle: {type: long}}}}}}
      - {do: PUT /newer-a/_mapping, body: {disable_objects: false}, differs: {name: client-error, tandem: {status: 400}, opensearch: {status: 500}}}

  - name: objects can be disabled below one object
    steps:
      - {do: PUT /newer-a, body: {mappings: {properties: {m: {type: object, disable_objects: true}}}}, status: 200}
      - {do: 'PUT /newer-a/_doc/1?refresh', body: {m: {a: 1, a.b: 2, c: {d: 3}}, o.p: 4}, status: 201}
      - {do: GET /newer-a/_mapping, status: 200, keys: {newer-a.mappings.properties: [m, o], newer-a.mappings.properties.m.properties: [a, a.b, c.d]}}
      - {do: 'GET /newer-a/_count?q=m.a.b:2', status: 200, match: {count: 1}}

  - name: false_allow_templates maps only what a template matches
    steps:
      - do: PUT /newer-a
        body: {mappings: {dynamic: false_allow_templates, dynamic_templates: [{tags: {match: 'tag*', mapping: {type: keyword}}}]}}
        status: 200
      - {do: 'PUT /newer-a/_doc/1?refresh', body: {tag1: a, tag2: [b], other: c, none: null, list: [1], o: {tag3: d}}, status: 201}
      - {do: GET /newer-a/_mapping, status: 200, match: {newer-a.mappings.dynamic: false_allow_templates}, keys: {newer-a.mappings.properties: [tag1, tag2]}}
      - {do: 'GET /newer-a/_search?q=tag2:b', status: 200, match: {hits.hits.0._source.other: c}}
      - {do: PUT /newer-a/_doc/2, body: {p.tag4: e}, differs: {name: dotted-template, tandem: {status: 201}, opensearch: {status: 500}}}

  - name: skip_list and derived source are accepted
    steps:
      - {do: PUT /newer-a, body: {settings: {index.derived_source.enabled: true}, mappings: {properties: {d: {type: date, skip_list: true}}}}, status: 200}
      - {do: PUT /newer-a/_mapping, body: {properties: {size: {type: long, skip_list: true}}}, status: 200}
      - {do: GET /newer-a/_mapping, status: 200, match: {newer-a.mappings.properties: {d: {type: date, skip_list: true}, size: {type: long, skip_list: true}}}}
      - {do: PUT /newer-a/_mapping, body: {properties: {k: {type: keyword, skip_list: true}}}, status: 400}
      - {do: PUT /newer-a/_doc/1, body: {size: 1}, status: 201}
      - {do: GET /newer-a/_doc/1, status: 200, match: {_source: {size: 1}}}

  - name: versions compare by their numbers and match by their text
    steps:
      - {do: PUT /newer-a, body: {mappings: {dynamic_templates: [{versions: {match: v, mapping: {type: version}}}]}}, status: 200}
      - do: POST /newer-a/_bulk?refresh
        lines: [{index: {_id: a}}, {v: 1.10.0}, {index: {_id: b}}, {v: 1.9.0}, {index: {_id: c}}, {v: 1.10.0-RC1}, {index: {_id: d}}, {v: '1.2'}]
        status: 200
        match: {items.2.index.status: 201, items.3.index.error.caused_by.reason: 'Invalid semantic version format: [1.2]'}
      - {do: GET /newer-a/_mapping, status: 200, match: {newer-a.mappings.properties.v: {type: version, index: true}}}
      - do: POST /newer-a/_search
        body: {sort: [v], fields: [v], aggs: {all: {terms: {field: v}}}}
        status: 200
        match:
          hits.hits.0.fields.v: [1.9.0]
          hits.hits.1.sort: [00000000000000000001.00000000000000000010.00000000000000000000-rc1]
          aggregations.all.buckets.2.key: 00000000000000000001.00000000000000000010.00000000000000000000~
      - {do: POST /newer-a/_search, body: {query: {range: {v: {gt: 1.9.0, lt: 1.10.0}}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: c}}
      - {do: POST /newer-a/_count, body: {query: {range: {v: {gt: '1'}}}}, status: 400}
      - {do: POST /newer-a/_search, body: {query: {match: {v: 1.10.0-RC1}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /newer-a/_count, body: {query: {terms: {v: [1.9.0, 1.10.0]}}}, status: 200, match: {count: 2}}
      - {do: POST /newer-a/_count, body: {query: {prefix: {v: '1.10'}}}, status: 200, match: {count: 2}}
      - {do: POST /newer-a/_count, body: {query: {wildcard: {v: '*RC*'}}}, status: 200, match: {count: 1}}
      - {do: POST /newer-a/_count, body: {query: {exists: {field: v}}}, status: 200, match: {count: 3}}
