about: Values at the edges of their types, numbers without doc values, and the edge of a timeout.

indices: [edge-values]

differences:
  - {name: timeout-per-document, why: OpenSearch looks at the clock only between segments and blocks of documents.}

before:
  - do: PUT /edge-values
    body: {mappings: {properties: {n: {type: long}, only_indexed: {type: integer, doc_values: false}, d: {type: double}}}}
    status: 200
  - do: POST /edge-values/_bulk?refresh=true
    lines:
      - {index: {_id: a}}
      - {n: 9007199254740993, only_indexed: 1, d: 1.0e+30}
      - {index: {_id: b}}
      - {n: 9223372036854775807, only_indexed: 2, d: -1.0e+25}
      - {index: {_id: c}}
      - {only_indexed: 3}
    status: 200

scenarios:
  - name: a term of a number without doc values is found under a sort
    steps:
      - {do: POST /edge-values/_search, body: {query: {term: {only_indexed: 2}}, sort: n}, status: 200, match: {hits.hits.0._id: b}}

  - name: a long that is given as text keeps its last digit
    steps:
      - do: POST /edge-values/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{n: {terms: {field: n}}}], after: {n: '9007199254740993'}}}}}
        status: 200
        length: {aggregations.c.buckets: 1}
      - do: POST /edge-values/_search
        body: {sort: [{n: {missing: '-9007199254740993'}}]}
        status: 200
        match: {hits.hits.0.sort: [-9007199254740993]}

  - name: a histogram has more intervals than there are longs
    steps:
      - do: POST /edge-values/_search
        body: {size: 0, aggs: {h: {histogram: {field: d, interval: 1, min_doc_count: 1}}}}
        status: 200
        match: {aggregations.h.buckets.0.key: -1.0e+25, aggregations.h.buckets.1.key: 1.0e+30}

  - name: an offset decides in the hour that a zone repeats
    steps:
      - {do: PUT /edge-values/_mapping, body: {properties: {at: {type: date, format: "uuuu-MM-dd'T'HH:mm:ss.SSSXXX'['VV']'"}}}, status: 200}
      - {do: PUT /edge-values/_doc/z?refresh=true, body: {at: '2020-10-25T02:30:00.000+01:00[Europe/Paris]'}, status: 201}
      - {do: POST /edge-values/_search, body: {size: 0, aggs: {m: {max: {field: at}}}}, status: 200, match: {aggregations.m.value: 1603589400000.0}}

  - name: a slow script is not run on the documents that remain after the timeout
    steps:
      - do: POST /edge-values/_search?timeout=1ms
        body: {query: {script_score: {query: {match_all: {}}, script: 'long end = System.nanoTime() + 250000000L; while (System.nanoTime() < end) { LongStream.range(0, 1000).sum() } return 1'}}}
        status: 200
        differs: {name: timeout-per-document, tandem: {match: {timed_out: true}}, opensearch: {types: {timed_out: boolean}}}
