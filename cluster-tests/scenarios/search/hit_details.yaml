about: The less common parts of a hit.

indices: [detail-a, detail-b]

before:
  - do: PUT /detail-a
    body: {mappings: {properties: {c: {type: completion}, words: {type: text, fielddata: true}}}}
    status: 200
  - {do: PUT /detail-a/_doc/1, body: {c: apple}, status: 201}
  - {do: 'PUT /detail-a/_doc/2?refresh', body: {c: banana, words: [The fox, a fox]}, status: 201}

scenarios:
  - name: a completion has the sequence number of its document
    steps:
      - do: POST /detail-a/_search
        body: {seq_no_primary_term: true, suggest: {s: {prefix: ban, completion: {field: c}}}}
        status: 200
        match: {suggest.s.0.options.0._seq_no: 1, suggest.s.0.options.0._primary_term: 1}

  - name: docvalue_fields show the words of a text with fielddata, and the index
    steps:
      - do: POST /detail-a/_search
        body: {query: {ids: {values: ['2']}}, docvalue_fields: [words, _index]}
        status: 200
        match: {hits.hits.0.fields: {words: [a, fox, the], _index: [detail-a]}}
      - do: POST /detail-a/_search
        body: {docvalue_fields: [_ignored]}
        status: 400
        match: {error.root_cause.0.reason: 'Fielddata is not supported on field [_ignored] of type [_ignored]'}

  - name: a source that the mapping disables cannot be filtered
    steps:
      - {do: PUT /detail-b, body: {mappings: {_source: {enabled: false}}}, status: 200}
      - {do: 'PUT /detail-b/_doc/1?refresh', body: {n: 1}, status: 201}
      - {do: POST /detail-b/_search, body: {_source: true}, status: 200, absent: [hits.hits.0._source]}
      - do: POST /detail-b/_search
        body: {_source: [n]}
        status: 400
        match: {error.root_cause.0.reason: 'unable to fetch fields from _source field: _source is disabled in the mappings for index [detail-b]'}
