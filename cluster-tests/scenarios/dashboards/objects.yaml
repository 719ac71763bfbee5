about: How OpenSearch Dashboards saves, counts and lists its objects.

indices: [.objects_1]

before:
  - do: PUT /.objects_1
    body:
      settings: {auto_expand_replicas: 0-1}
      aliases: {.objects: {}}
      mappings:
        dynamic: strict
        properties:
          type: {type: keyword}
          namespace: {type: keyword}
          updated_at: {type: date}
          references: {type: nested, properties: {type: {type: keyword}, id: {type: keyword}}}
          chart: {properties: {title: {type: text}, description: {type: text}, version: {type: integer}}}
          usage: {properties: {clicks: {type: long}}}
    status: 200
  - do: POST /.objects/_bulk?refresh=wait_for
    lines:
      - {create: {_id: 'chart:a'}}
      - {type: chart, chart: {title: Sales by region}, references: [{type: pattern, id: p}], updated_at: '2024-05-01T10:00:00Z'}
      - {index: {_id: 'chart:b'}}
      - {type: chart, chart: {title: Visitors, description: Not the sales}, references: [{type: query, id: p}], updated_at: '2024-05-02T10:00:00Z'}
    status: 200
    match: {errors: false, items.0.create._seq_no: 0, items.1.index._primary_term: 1}

scenarios:
  - name: an object is replaced and updated only with its numbers
    steps:
      - {do: 'PUT /.objects/_create/chart:c?refresh=wait_for', body: {type: chart}, status: 201, match: {_seq_no: 2, _primary_term: 1}}
      - {do: 'PUT /.objects/_create/chart:c?refresh=wait_for', body: {type: chart}, status: 409, error: {type: version_conflict_engine_exception}}
      - {do: 'PUT /.objects/_doc/chart:c?refresh=wait_for&if_seq_no=2&if_primary_term=1', body: {type: chart, namespace: n}, status: 200}
      - do: 'POST /.objects/_update/chart:c?if_seq_no=2&if_primary_term=1'
        body: {doc: {chart: {title: t}}}
        status: 409
        error: {type: version_conflict_engine_exception}
      - do: 'POST /.objects/_update/chart:c?refresh=wait_for&if_seq_no=3&if_primary_term=1&_source_includes=namespace,originId'
        body: {doc: {chart: {title: t}}}
        status: 200
        match: {_seq_no: 4, _primary_term: 1, get._source: {namespace: n}}
      - {do: 'DELETE /.objects/_doc/chart:c?refresh=wait_for', status: 200, match: {result: deleted}}

  - name: a missing object and a missing index are told apart
    steps:
      - {do: 'GET /.objects/_doc/chart:none', status: 404, match: {found: false}}
      - {do: 'DELETE /.objects/_doc/chart:none', status: 404, match: {result: not_found}}
      - {do: 'POST /.objects/_update/chart:none', body: {doc: {}}, status: 404, error: {type: document_missing_exception}}
      - {do: 'GET /.objects-none/_doc/chart:a', status: 404, error: {type: index_not_found_exception}}
      - do: POST /_mget
        body: {docs: [{_index: .objects, _id: 'chart:a', _source: [type]}, {_index: .objects, _id: none}, {_index: .objects-none, _id: a}]}
        status: 200
        match: {docs.0._source: {type: chart}, docs.0._seq_no: 0, docs.1.found: false, docs.2.error.type: index_not_found_exception}
      - do: POST /_bulk?refresh=wait_for&_source_includes=type
        lines:
          - {update: {_index: .objects, _id: 'chart:a', if_seq_no: 0, if_primary_term: 1}}
          - {doc: {chart: {version: 2}}}
          - {update: {_index: .objects, _id: 'chart:b', if_seq_no: 0, if_primary_term: 1}}
          - {doc: {chart: {version: 2}}}
        status: 200
        match: {items.0.update.get._source: {type: chart}, items.1.update.status: 409}

  - name: a counter begins as an upsert and goes on by script
    steps:
      - do: &count 'POST /.objects/_update/usage:menu?refresh=wait_for&_source=true'
        body: &counter
          script:
            lang: painless
            source: >
              def counters = ctx._source[params.kind];
              counters[params.name] = counters[params.name] == null ? params.by : counters[params.name] + params.by;
              ctx._source.updated_at = params.now;
            params: {kind: usage, name: clicks, by: 1, now: '2024-05-03T10:00:00Z'}
          upsert: {type: usage, usage: {clicks: 1}}
        status: 201
        match: {get._source.usage.clicks: 1}
      - {do: *count, body: *counter, status: 200, match: {get._source.usage.clicks: 2, get._source.updated_at: '2024-05-03T10:00:00Z'}}

  - name: objects are listed by words, by the beginning of a title and by what they refer to
    steps:
      - do: &list 'POST /.objects/_search?size=20&from=0&rest_total_hits_as_int=true'
        body:
          seq_no_primary_term: true
          query:
            bool:
              filter: [{bool: {should: [{bool: {must: [{term: {type: chart}}], must_not: [{exists: {field: namespace}}]}}], minimum_should_match: 1}}]
              must: [{simple_query_string: {query: sales, fields: [chart.title^3, chart.description], default_operator: AND}}]
        status: 200
        match: {hits.total: 2, hits.hits.0._id: 'chart:a', hits.hits.0._seq_no: 0, hits.hits.0._primary_term: 1}
      - do: *list
        body: {query: {simple_query_string: {query: visit*, fields: ['*'], lenient: true}}}
        status: 200
        match: {hits.total: 1, hits.hits.0._id: 'chart:b'}
      - do: *list
        body: {query: {bool: {should: [{match_phrase_prefix: {chart.title: {query: sales by reg, boost: 3}}}], minimum_should_match: 1}}}
        status: 200
        match: {hits.total: 1}
      - do: *list
        body: {query: {nested: {path: references, query: {bool: {must: [{term: {references.id: p}}, {term: {references.type: query}}]}}}}}
        status: 200
        match: {hits.total: 1, hits.hits.0._id: 'chart:b'}
      - do: *list
        body: {sort: [{query.title.raw: {order: asc, unmapped_type: keyword}}, {updated_at: {order: desc, unmapped_type: date}}]}
        status: 200
        match: {hits.hits.0._id: 'chart:b', hits.hits.0.sort: [null, 1714644000000]}
