about: The date processor reads the abbreviation of a zone as its timezone uses it.

indices: []
differences:
  - {name: own-abbreviations, why: 'One abbreviation stands for several zones, and the option says which one is meant.'}

scenarios:
  - name: the abbreviations of the given zone come first
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body:
          pipeline: {processors: [{date: {field: at, formats: ['yyyy-MM-dd HH:mm z'], timezone: '{{zone}}', output_format: epoch_second}}]}
          docs:
            - {_source: {zone: Asia/Shanghai, at: '2024-01-15 08:00 CST'}}
            - {_source: {zone: '+08:00', at: '2024-01-15 08:00 CST'}}
            - {_source: {zone: Asia/Manila, at: '2024-01-15 08:00 PST'}}
            - {_source: {zone: Asia/Kolkata, at: '2024-01-15 05:30 IST'}}
            - {_source: {zone: Asia/Jerusalem, at: '2024-01-15 02:00 IST'}}
            - {_source: {zone: Europe/Dublin, at: '2024-01-15 01:00 IST'}}
            - {_source: {zone: Asia/Dhaka, at: '2024-01-15 06:00 BST'}}
            - {_source: {zone: America/Havana, at: '2024-01-14 19:00 CST'}}
            - {_source: {zone: America/Chicago, at: '2024-01-14 18:00 CST'}}
            - {_source: {zone: Asia/Shanghai, at: '2024-01-15 09:00 JST'}}
            - {_source: {zone: Asia/Shanghai, at: '2024-01-15 00:00 UTC'}}
        status: 200
        differs:
          name: own-abbreviations
          opensearch: {}
          tandem:
            match:
              docs.0.doc._source.@timestamp: '1705276800'
              docs.1.doc._source.@timestamp: '1705276800'
              docs.2.doc._source.@timestamp: '1705276800'
              docs.3.doc._source.@timestamp: '1705276800'
              docs.4.doc._source.@timestamp: '1705276800'
              docs.5.doc._source.@timestamp: '1705276800'
              docs.6.doc._source.@timestamp: '1705276800'
              docs.7.doc._source.@timestamp: '1705276800'
              docs.8.doc._source.@timestamp: '1705276800'
              docs.9.doc._source.@timestamp: '1705276800'
              docs.10.doc._source.@timestamp: '1705276800'
