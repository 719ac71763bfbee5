about: Processors on lines as logs have them.

indices: []

differences:
  - {name: json-prefix, why: OpenSearch keeps the first value and silently drops the rest of the text.}
  - {name: grok-crlf, why: OpenSearch's grok ends a line only at a line feed.}
  - {name: week-year, why: OpenSearch ignores a week-based year beside a month.}

scenarios:
  - name: text that begins with a number is not JSON
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{json: {field: m}}]}, docs: [{_source: {m: 404 not found}}, {_source: {m: ' 404 '}}]}
        status: 200
        match: {docs.1.doc._source.m: 404}
        differs: {name: json-prefix, tandem: {match: {docs.0.error.type: illegal_argument_exception}}, opensearch: {match: {docs.0.doc._source.m: 404}}}

  - name: a line may end in CRLF
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{gsub: {field: m, pattern: 'a$', replacement: X}}]}, docs: [{_source: {m: "aa\r\n"}}]}
        status: 200
        match: {docs.0.doc._source.m: "aX\r\n"}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: m, patterns: ['%{WORD:w}$']}}]}, docs: [{_source: {m: "a b\r\n"}}]}
        status: 200
        differs: {name: grok-crlf, tandem: {match: {docs.0.doc._source.w: b}}, opensearch: {match: {docs.0.error.type: illegal_argument_exception}}}

  - name: grok has POSIX classes
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: m, patterns: ['(?<x>[[:alpha:]]+) (?<y>\h+)']}}]}, docs: [{_source: {m: äb 1f}}]}
        status: 200
        match: {docs.0.doc._source.x: äb, docs.0.doc._source.y: 1f}

  - name: dates may be padded, and name their zone
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body:
          pipeline: {processors: [{date: {field: m, formats: ['MMM ppd yyyy HH:mm z']}}]}
          docs: [{_source: {m: 'Jul  5 2021 10:00 EDT'}}, {_source: {m: 'Jan 15 2021 10:00 EST'}}]
        status: 200
        match: {docs.0.doc._source.@timestamp: '2021-07-05T14:00:00.000Z', docs.1.doc._source.@timestamp: '2021-01-15T15:00:00.000Z'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: m, formats: [YYYY-MM-dd]}}]}, docs: [{_source: {m: '2021-09-05'}}]}
        status: 200
        differs: {name: week-year, tandem: {match: {docs.0.doc._source.@timestamp: '2021-09-05T00:00:00.000Z'}}, opensearch: {regex: {docs.0.doc._source.@timestamp: -09-05T}}}

  - name: SimpleDateFormat puts two digits into the last eighty years
    steps:
      - do: POST /_scripts/painless/_execute
        body: {script: {source: "new SimpleDateFormat('dd.MM.yy').parse('02.03.87').getTime()"}}
        status: 200
        match: {result: '541641600000'}
