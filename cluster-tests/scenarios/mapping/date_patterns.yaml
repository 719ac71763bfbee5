about: Date patterns with a locale, long years and offsets with seconds.

indices: [dated]

scenarios:
  - name: a field reads and prints the names of its locale
    steps:
      - {do: PUT /dated, body: {mappings: {properties: {d: {type: date, format: d MMMM yyyy, locale: de}}}}, status: 200}
      - {do: 'PUT /dated/_doc/1?refresh=true', body: {d: 4 März 2024}, status: 201}
      - {do: PUT /dated/_doc/2, body: {d: 4 mars 2024}, status: 400}
      - do: POST /dated/_search
        body:
          query: {range: {d: {gte: 1 Februar 2024}}}
          fields: [{field: d, format: EEEE}]
          aggs: {last: {max: {field: d}}, months: {date_histogram: {field: d, calendar_interval: month, format: MMMM}}}
        status: 200
        match:
          hits.hits.0.fields.d: [Montag]
          aggregations.last.value_as_string: 4 März 2024
          aggregations.months.buckets.0.key_as_string: März

  - name: the date processor reads the names of any language
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body:
          pipeline: {processors: [{date: {field: a, formats: [d MMMM yyyy], locale: '{{l}}'}}]}
          docs: [{_source: {a: 4 marca 2024, l: pl}}, {_source: {a: 4 марта 2024, l: ru-RU}}, {_source: {a: 4 Mart 2024, l: tr}}]
        status: 200
        match:
          docs.0.doc._source.@timestamp: '2024-03-04T00:00:00.000Z'
          docs.1.doc._source.@timestamp: '2024-03-04T00:00:00.000Z'
          docs.2.doc._source.@timestamp: '2024-03-04T00:00:00.000Z'

  - name: years have more than four digits, offsets have seconds, and numbers abut
    steps:
      - do: PUT /dated
        body:
          mappings:
            properties:
              far: {type: date, format: uuuu-MM}
              odd: {type: date, format: "uuuu-MM-dd'T'HH:mm:ssZZZZZ'['VV']'"}
              packed: {type: date, format: uuuu-MM-dd Hmm}
        status: 200
      - do: PUT /dated/_doc/1?refresh=true
        body: {far: ['-25435-01', '+25435-02'], odd: '1970-01-01T00:00:00+10:00:24[+10:00:24]', packed: 2024-02-01 930}
        status: 201
      - do: POST /dated/_search
        body: {docvalue_fields: [far, {field: odd, format: epoch_second}, {field: packed, format: 'HH:mm'}]}
        status: 200
        match: {hits.hits.0.fields: {far: ['-25435-01', '+25435-02'], odd: ['-36024'], packed: ['09:30']}}

  - name: the date processor keeps a zone that the text names
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body:
          pipeline: {processors: [{date: {field: a, formats: [yyyy-MM-dd HH:mm VV, strict_date_optional_time], timezone: '+02:00'}}]}
          docs: [{_source: {a: 2024-03-04 10:00 Asia/Tokyo}}, {_source: {a: '2024-03-04T10:00:00Z'}}, {_source: {a: '2024-03-04T10:00:00'}}]
        status: 200
        match:
          docs.0.doc._source.@timestamp: '2024-03-04T10:00:00.000+09:00'
          docs.1.doc._source.@timestamp: '2024-03-04T10:00:00.000Z'
          docs.2.doc._source.@timestamp: '2024-03-04T10:00:00.000+02:00'
