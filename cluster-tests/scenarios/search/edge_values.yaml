about: Values at the edges of their types, numbers without doc values, and the edge of a timeout.

indices: [edge-values]

differences:
  - {name: join-of-variable, why: OpenSearch prints the list as a Java map.}
  - {name: offset-and-zone, why: OpenSearch ignores an offset beside a zone and is an hour early.}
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
      - do: POST /edge-values/_search
        body: {size: 0, aggs: {m: {max: {field: at}}}}
        status: 200
        differs: {name: offset-and-zone, tandem: {match: {aggregations.m.value: 1603589400000.0}}, opensearch: {match: {aggregations.m.value: 1603585800000.0}}}

  - name: a slow script is not run on the documents that remain after the timeout
    steps:
      - do: POST /edge-values/_search?timeout=1ms
        body: {query: {script_score: {query: {match_all: {}}, script: {source: 'long end = System.nanoTime() + 250000000L; while (System.nanoTime() < end) { LongStream.range(0, 1000).sum() } return 1'}}}}
        status: 200
        differs: {name: timeout-per-document, tandem: {match: {timed_out: true}}, opensearch: {types: {timed_out: boolean}}}

  - name: field capabilities name the parts of a join, and the objects around the target of an alias
    steps:
      - do: PUT /edge-values/_mapping
        body: {properties: {rel: {type: join, relations: {q: a}}, o.x: {type: keyword}, al.y: {type: alias, path: o.x}}}
        status: 200
      - do: GET /edge-values/_field_caps?fields=rel*,_parent_join,al.y
        status: 200
        match: {fields.rel#q.parent.searchable: true, fields._parent_join.parent_join.searchable: false, fields.o.object.type: object}
        length: {fields: 5}

  - name: explained top hits say where they were found
    steps:
      - do: POST /edge-values/_search
        body: {size: 0, aggs: {t: {top_hits: {explain: true}}}}
        status: 200
        match: {aggregations.t.hits.hits.0._shard: '[edge-values][0]'}

  - name: a synced flush is a flush
    steps:
      - {do: POST /edge-values/_flush/synced, status: 200, match: {_shards.failed: 0}}

  - name: a fragment of fvh that is ranked low ends in the next value
    steps:
      - {do: PUT /edge-values/_mapping, body: {properties: {v: {type: text, term_vector: with_positions_offsets}}}, status: 200}
      - {do: PUT /edge-values/_doc/v?refresh=true, body: {v: [one owl, two cats]}, status: 201}
      - do: POST /edge-values/_search
        body: {query: {query_string: {query: 'v:owl v:cats^5'}}, highlight: {type: fvh, order: score, fields: {v: {}}}}
        status: 200
        match: {hits.hits.0.highlight.v: [two <em>cats</em>, one <em>owl</em> two]}

  - name: the error of terms in an order that bounds nothing is unknown on one shard too
    steps:
      - do: POST /edge-values/_search
        body: {size: 0, aggs: {t: {terms: {field: n, size: 1, shard_size: 1, order: {_count: asc}}}}}
        status: 200
        match: {aggregations.t.doc_count_error_upper_bound: -1}

  - name: an invalid setting is reported before a name that is taken, and an invalid mapping after it
    steps:
      - {do: PUT /edge-values, body: {settings: {nope: 1}}, status: 400, match: {error.type: settings_exception}}
      - {do: PUT /edge-values, body: {mappings: {properties: {a: {type: nope}}}}, status: 400, match: {error.type: resource_already_exists_exception}}

  - name: the list of a join may be written as a variable
    steps:
      - do: POST /_render/template
        body: {source: '{"a": "{{#join}}{{x}}{{/join}}"}', params: {x: [p, q]}}
        status: 200
        differs: {name: join-of-variable, tandem: {match: {template_output.a: 'p,q'}}, opensearch: {match: {template_output.a: '{0=p, 1=q}'}}}
