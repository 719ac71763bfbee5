about: The significant_terms and significant_text aggregations.

indices: [signif-a]

differences:
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - {do: PUT /signif-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, kind: {type: keyword}, n: {type: integer}, p: {type: double}, text: {type: text}}}}, status: 200}
  - do: POST /signif-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: [common, hot, third], kind: x, n: 0, text: crash then a boilerplate text of eight words here}
      - {index: {}}
      - {tag: [common, hot], kind: x, n: 1, text: crash then a boilerplate text of eight words here}
      - {index: {}}
      - {tag: [common, hot, rare], kind: x, n: 2, text: engine crash again}
      - {index: {}}
      - {tag: [common, hot, third], kind: x, n: 3, text: sunny crash}
      - {index: {}}
      - {tag: [common, hot], kind: x, n: 4, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: x, n: 5, text: sunny day today}
      - {index: {}}
      - {tag: [common, third], kind: y, n: 6, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: y, n: 7, text: sunny day today}
      - {index: {}}
      - {tag: [common], kind: y, n: 8, text: quiet day again}
      - {index: {}}
      - {tag: [common, third], kind: y, n: 9, text: sunny day today}
      - {index: {}}
      - {tag: [common, hot], kind: y, n: 10, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: y, n: 11, text: sunny day today}
      - {index: {}}
      - {tag: [common, third], kind: y, n: 12, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: y, n: 13, text: sunny day today}
      - {index: {}}
      - {tag: [common], kind: y, n: 14, text: quiet day again}
      - {index: {}}
      - {tag: [common, third], kind: y, n: 15, text: sunny day today}
      - {index: {}}
      - {tag: [common], kind: y, n: 16, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: y, n: 17, text: sunny day today}
      - {index: {}}
      - {tag: [common, third], kind: y, n: 18, text: quiet day again}
      - {index: {}}
      - {tag: [common], kind: y, n: 19, text: sunny day today}
    status: 200
    match: {errors: false}

scenarios:
  - name: a term that comes with the query is significant
    steps:
      - do: POST /signif-a/_search?filter_path=aggregations
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag}}}}
        status: 200
        text: '{"aggregations":{"s":{"doc_count":6,"bg_count":20,"buckets":[{"key":"hot","doc_count":5,"score":1.4814814814814818,"bg_count":6}]}}}'
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
          aggregations.s.buckets.1.key: rare
          aggregations.s.buckets.1.doc_count: 1
          aggregations.s.buckets.1.bg_count: 1
        close: {aggregations.s.buckets.0.score: 1.4814814814814818, aggregations.s.buckets.1.score: 0.38888888888888884}
        length: {aggregations.s.buckets: 2}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: n, min_doc_count: 1, include: [3]}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: 3
          aggregations.s.buckets.0.doc_count: 1
          aggregations.s.buckets.0.bg_count: 1
        close: {aggregations.s.buckets.0.score: 0.38888888888888884}
        length: {aggregations.s.buckets: 1}
      - {do: POST /signif-a/_search, body: {size: 0, aggs: {s: {significant_terms: {field: tag}}}}, status: 200, match: {aggregations.s: {doc_count: 20, bg_count: 20, buckets: []}}}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {k: {terms: {field: kind}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 2, size: 1}}}}}}
        status: 200
        match:
          aggregations.k.doc_count_error_upper_bound: 0
          aggregations.k.sum_other_doc_count: 0
          aggregations.k.buckets.0.key: y
          aggregations.k.buckets.0.doc_count: 14
          aggregations.k.buckets.0.s.doc_count: 14
          aggregations.k.buckets.0.s.bg_count: 20
          aggregations.k.buckets.0.s.buckets.0.key: third
          aggregations.k.buckets.0.s.buckets.0.doc_count: 5
          aggregations.k.buckets.0.s.buckets.0.bg_count: 7
          aggregations.k.buckets.1.key: x
          aggregations.k.buckets.1.doc_count: 6
          aggregations.k.buckets.1.s.doc_count: 6
          aggregations.k.buckets.1.s.bg_count: 20
          aggregations.k.buckets.1.s.buckets.0.key: hot
          aggregations.k.buckets.1.s.buckets.0.doc_count: 5
          aggregations.k.buckets.1.s.buckets.0.bg_count: 6
        close: {aggregations.k.buckets.0.s.buckets.0.score: 0.00728862973760936, aggregations.k.buckets.1.s.buckets.0.score: 1.4814814814814818}
        length: {aggregations.k.buckets: 2, aggregations.k.buckets.0.s.buckets: 1, aggregations.k.buckets.1.s.buckets: 1}

  - name: there are several measures of significance
    steps:
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, jlh: {}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
        close: {aggregations.s.buckets.0.score: 1.4814814814814818}
        length: {aggregations.s.buckets: 1}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, chi_square: {}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
        close: {aggregations.s.buckets.0.score: 11.609977324263038}
        length: {aggregations.s.buckets: 1}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, gnd: {}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
          aggregations.s.buckets.1.key: common
          aggregations.s.buckets.1.doc_count: 6
          aggregations.s.buckets.1.bg_count: 20
        close: {aggregations.s.buckets.0.score: 0.8594752202608408, aggregations.s.buckets.1.score: 0.36787944117144233}
        length: {aggregations.s.buckets: 2}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, mutual_information: {include_negatives: true}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
        close: {aggregations.s.buckets.0.score: 0.42642154408757327}
        length: {aggregations.s.buckets: 1}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, percentage: {}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
          aggregations.s.buckets.1: {key: common, doc_count: 6, score: 0.3, bg_count: 20}
        close: {aggregations.s.buckets.0.score: 0.8333333333333334}
        length: {aggregations.s.buckets: 2}
      - do: POST /signif-a/_search
        body:
          size: 0
          query: {term: {kind: x}}
          aggs: {s: {significant_terms: {field: tag, chi_square: {background_is_superset: false}, background_filter: {term: {kind: y}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 14
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 1
        close: {aggregations.s.buckets.0.score: 11.609977324263038}
        length: {aggregations.s.buckets: 1}

  - name: a script can measure significance
    steps:
      - do: POST /signif-a/_search
        body:
          size: 0
          query: {term: {kind: x}}
          aggs: {s: {significant_terms: {field: tag, script_heuristic: {script: '1.0 * params._subset_freq / params._superset_freq'}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
          aggregations.s.buckets.1: {key: common, doc_count: 6, score: 0.3, bg_count: 20}
        close: {aggregations.s.buckets.0.score: 0.8333333333333334}
        length: {aggregations.s.buckets: 2}

  - name: the background can be a part of the index
    steps:
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 1, background_filter: {range: {n: {lt: 12}}}}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 12
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
          aggregations.s.buckets.1.key: rare
          aggregations.s.buckets.1.doc_count: 1
          aggregations.s.buckets.1.bg_count: 1
        close: {aggregations.s.buckets.0.score: 0.5555555555555557, aggregations.s.buckets.1.score: 0.16666666666666666}
        length: {aggregations.s.buckets: 2}

  - name: size, include and exclude are those of terms
    steps:
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 1, size: 1}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
        close: {aggregations.s.buckets.0.score: 1.4814814814814818}
        length: {aggregations.s.buckets: 1}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 1, exclude: [rare]}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: hot
          aggregations.s.buckets.0.doc_count: 5
          aggregations.s.buckets.0.bg_count: 6
        close: {aggregations.s.buckets.0.score: 1.4814814814814818}
        length: {aggregations.s.buckets: 1}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: tag, min_doc_count: 1, include: 'r.*'}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: rare
          aggregations.s.buckets.0.doc_count: 1
          aggregations.s.buckets.0.bg_count: 1
        close: {aggregations.s.buckets.0.score: 0.38888888888888884}
        length: {aggregations.s.buckets: 1}

  - name: significant_text analyzes the source again
    steps:
      - do: POST /signif-a/_search?filter_path=aggregations
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_text: {field: text, min_doc_count: 2, include: [crash, boilerplate]}}}}
        status: 200
        text: '{"aggregations":{"s":{"doc_count":6,"bg_count":20,"buckets":[{"key":"crash","doc_count":4,"score":1.5555555555555554,"bg_count":4},{"key":"boilerplate","doc_count":2,"score":0.7777777777777777,"bg_count":2}]}}}'
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_text: {field: text, min_doc_count: 2, include: [crash, boilerplate], filter_duplicate_text: true}}}}
        status: 200
        match: {aggregations.s: {doc_count: 6, bg_count: 20, buckets: [{key: crash, doc_count: 3, score: 0.75, bg_count: 4}]}}
      - do: POST /signif-a/_search
        body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_text: {field: text, min_doc_count: 2, size: 1, source_fields: [text]}}}}
        status: 200
        match:
          aggregations.s.doc_count: 6
          aggregations.s.bg_count: 20
          aggregations.s.buckets.0.key: crash
          aggregations.s.buckets.0.doc_count: 4
          aggregations.s.buckets.0.bg_count: 4
        close: {aggregations.s.buckets.0.score: 1.5555555555555554}
        length: {aggregations.s.buckets: 1}

  - name: nothing gives no buckets
    steps:
      - do: POST /signif-a/_search?filter_path=aggregations
        body: {size: 0, query: {match_none: {}}, aggs: {s: {significant_terms: {field: tag}}}}
        status: 200
        text: '{"aggregations":{"s":{"doc_count":0,"bg_count":20,"buckets":[]}}}'
      - {do: 'POST /signif-a/_search?filter_path=aggregations', body: {size: 0, query: {term: {kind: x}}, aggs: {s: {significant_terms: {field: zz}}}}, status: 200, text: '{"aggregations":{"s":{"buckets":[]}}}'}
      - do: POST /signif-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          query: {term: {kind: x}}
          aggs:
            a: {significant_terms: {field: tag, size: 1}, meta: {x: 1}}
            b: {significant_terms: {field: n, min_doc_count: 1, include: [3]}}
            c: {significant_terms: {field: zz}}
        status: 200
        text: '{"aggregations":{"sigsterms#a":{"meta":{"x":1},"doc_count":6,"bg_count":20,"buckets":[{"key":"hot","doc_count":5,"score":1.4814814814814818,"bg_count":6}]},"siglterms#b":{"doc_count":6,"bg_count":20,"buckets":[{"key":3,"doc_count":1,"score":0.38888888888888884,"bg_count":1}]},"sigsterms#c":{"buckets":[]}}}'

  - name: a keyword has no text to analyze
    steps:
      - {do: POST /signif-a/_search, body: {size: 0, aggs: {s: {significant_text: {field: tag}}}}, status: 200, match: {aggregations.s: {doc_count: 20, bg_count: 20, buckets: []}}}

  - name: parameters that make no sense are refused
    steps:
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: text}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [text] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: p}}}}
        types: {error.reason: string}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500, match: {error.root_cause.0.type: unsupported_operation_exception}}}
      - {do: POST /signif-a/_search, body: {size: 0, aggs: {s: {significant_terms: {}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Required one of fields [field, script], but none were specified. '}}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: tag, foo: 1}}}}
        status: 400
        error:
          type: x_content_parse_exception
          reason: '[1:59] [significant_terms] unknown field [foo]'
          root: named_object_not_found_exception
          cause: named_object_not_found_exception
        match: {error.root_cause.0.reason: '[1:65] unknown field [foo]'}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: tag, order: {_key: asc}}}}}
        status: 400
        error:
          type: x_content_parse_exception
          reason: '[1:59] [significant_terms] unknown field [order]'
          root: named_object_not_found_exception
          cause: named_object_not_found_exception
        match: {error.root_cause.0.reason: '[1:67] unknown field [order]'}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: tag, size: 0}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:66] [significant_terms] failed to parse field [size]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[size] must be greater than 0. Found [0] in [s]'}
      - {do: POST /signif-a/_search, body: {size: 0, aggs: {s: {significant_terms: {field: tag, chi_square: {foo: 1}}}}}, status: 400, error: {type: x_content_parse_exception, reason: '[1:73] [chi_square] unknown field [foo]'}}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_terms: {field: tag, background_filter: {foo: 1}}}}}
        status: 400
        error:
          type: x_content_parse_exception
          reason: '[1:86] [significant_terms] failed to parse field [background_filter]'
          root: parsing_exception
          cause: parsing_exception
        match: {error.root_cause.0.reason: '[foo] query malformed, no start_object after query name'}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_text: {}}}}
        types: {error.reason: string}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500, match: {error.root_cause.0.type: null_pointer_exception}}}
      - do: POST /signif-a/_search
        body: {size: 0, aggs: {s: {significant_text: {field: zz}}}}
        types: {error.reason: string}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500, match: {error.root_cause.0.type: null_pointer_exception}}}
