about: The sampler and diversified_sampler aggregations.

indices: [sampler-a]

differences:
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - {do: PUT /sampler-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, n: {type: integer}, title: {type: text}, p: {type: double}}}}, status: 200}
  - do: POST /sampler-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: a, n: 1, title: red, p: 1.5}
      - {index: {}}
      - {tag: a, n: 1, title: red red dog, p: 1.5}
      - {index: {}}
      - {tag: b, n: 2, title: red dog, p: 2.5}
      - {index: {}}
      - {tag: c, n: 3, title: a very long and winding text with red in it}
      - {index: {}}
      - {tag: d, n: 4, title: blue}
    status: 200
    match: {errors: false}

scenarios:
  - name: a sampler takes the best of each shard
    steps:
      - do: POST /sampler-a/_search?filter_path=aggregations
        body: {size: 0, query: {match: {title: red}}, aggs: {s: {sampler: {shard_size: 2}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        text: '{"aggregations":{"s":{"doc_count":2,"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":2}]}}}}'
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match:
          aggregations.s:
            doc_count: 5
            t:
              doc_count_error_upper_bound: 0
              sum_other_doc_count: 0
              buckets: [{key: a, doc_count: 2}, {key: b, doc_count: 1}, {key: c, doc_count: 1}, {key: d, doc_count: 1}]
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {shard_size: 2}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match: {aggregations.s: {doc_count: 2, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 2}]}}}

  - name: a diversified sampler takes only so many with the same value
    steps:
      - do: POST /sampler-a/_search
        body: {size: 0, query: {match: {title: red}}, aggs: {s: {diversified_sampler: {field: tag, shard_size: 3}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match:
          aggregations.s: {doc_count: 3, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 1}, {key: b, doc_count: 1}, {key: c, doc_count: 1}]}}
      - do: POST /sampler-a/_search
        body: {size: 0, query: {match: {title: red}}, aggs: {s: {diversified_sampler: {field: n, shard_size: 10, max_docs_per_value: 1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match:
          aggregations.s: {doc_count: 3, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 1}, {key: b, doc_count: 1}, {key: c, doc_count: 1}]}}
      - do: POST /sampler-a/_search
        body: {size: 0, query: {match: {title: red}}, aggs: {s: {diversified_sampler: {field: n, shard_size: 10, max_docs_per_value: 2}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match:
          aggregations.s: {doc_count: 4, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 2}, {key: b, doc_count: 1}, {key: c, doc_count: 1}]}}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, execution_hint: map}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match:
          aggregations.s:
            doc_count: 4
            t:
              doc_count_error_upper_bound: 0
              sum_other_doc_count: 0
              buckets: [{key: a, doc_count: 1}, {key: b, doc_count: 1}, {key: c, doc_count: 1}, {key: d, doc_count: 1}]

  - name: a diversified sampler may take the values of a script
    steps:
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {script: "doc['n'].value % 2"}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match: {aggregations.s: {doc_count: 2, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 1}, {key: b, doc_count: 1}]}}}

  - name: typed_keys and meta
    steps:
      - do: POST /sampler-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          aggs:
            a: {sampler: {shard_size: 1}, meta: {x: 1}, aggs: {t: {terms: {field: tag}}}}
            b: {diversified_sampler: {field: tag, shard_size: 1}, aggs: {t: {terms: {field: tag}}}}
            c: {diversified_sampler: {field: zz}, aggs: {t: {terms: {field: tag}}}}
        status: 200
        text: '{"aggregations":{"sampler#a":{"meta":{"x":1},"doc_count":1,"sterms#t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":1}]}},"sampler#b":{"doc_count":1,"sterms#t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":1}]}},"sampler#c":{"doc_count":0}}}'

  - name: a sampler needs aggregations below it
    steps:
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {shard_size: 1}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match: {error.root_cause.0.reason: Sampler aggregation must be used with child aggregations.}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}

  - name: a sample may be empty
    steps:
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, max_docs_per_value: 0}, aggs: {t: {terms: {field: tag}}}}}}
        status: 200
        match: {aggregations.s: {doc_count: 0, t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: []}}}

  - name: samplers that make no sense are refused
    steps:
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {shard_size: -1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: numHits must be > 0; please use TotalHitCountCollectorManager if you just need the total hit count}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {shard_size: 0}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: numHits must be > 0; please use TotalHitCountCollectorManager if you just need the total hit count}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {shard_size: x}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: parsing_exception, reason: 'Unsupported property "shard_size" for aggregation "s'}
        match: {error.col: 48}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {sampler: {foo: 1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: parsing_exception, reason: 'Unsupported property "foo" for aggregation "s'}
        match: {error.col: 41}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required one of fields [field, script], but none were specified. '}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, shard_size: -1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:74] [diversified_sampler] failed to parse field [shard_size]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[shardSize] must be greater than or equal to 0. Found [-1] in [s]'}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, max_docs_per_value: -1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:82] [diversified_sampler] failed to parse field [max_docs_per_value]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[maxDocsPerValue] must be greater than or equal to 0. Found [-1] in [s]'}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: title}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, execution_hint: foo}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Unknown `execution_hint`: [foo], expected any of [map, bytes_hash, global_ordinals]'}
      - do: POST /sampler-a/_search
        body: {size: 0, aggs: {s: {diversified_sampler: {field: tag, foo: 1}, aggs: {t: {terms: {field: tag}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:61] [diversified_sampler] unknown field [foo]'}
