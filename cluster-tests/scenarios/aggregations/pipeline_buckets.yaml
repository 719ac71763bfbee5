about: The bucket_script, bucket_selector and bucket_sort pipeline aggregations.

indices: [bucketpipe-a]

differences:
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.

before:
  - {do: PUT /bucketpipe-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, kind: {type: keyword}, n: {type: integer}, m: {type: integer}}}}, status: 200}
  - do: POST /bucketpipe-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: a, kind: x, n: 1, m: 10}
      - {index: {}}
      - {tag: a, kind: y, n: 3, m: 20}
      - {index: {}}
      - {tag: b, kind: x, n: 2, m: 5}
      - {index: {}}
      - {tag: c, kind: x, n: 4}
      - {index: {}}
      - {tag: d, kind: y}
    status: 200
    match: {errors: false}

scenarios:
  - name: a script calculates in each bucket
    steps:
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, m: {sum: {field: m}}, c: {bucket_script: {buckets_path: {x: n, y: m}, script: params.y / params.x}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, m: {value: 30}, n: {value: 4}, c: {value: 7.5}}
            - {key: b, doc_count: 1, m: {value: 5}, n: {value: 2}, c: {value: 2.5}}
            - {key: c, doc_count: 1, m: {value: 0}, n: {value: 4}, c: {value: 0}}
            - {key: d, doc_count: 1, m: {value: 0}, n: {value: 0}, c: {value: null}}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, c: {bucket_script: {buckets_path: {x: n, c: _count}, script: 'params.x * params.c', format: '0.0'}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, n: {value: 2}, c: {value: 4, value_as_string: '4.0'}}
            - {key: b, doc_count: 1, n: {value: 2}, c: {value: 2, value_as_string: '2.0'}}
            - {key: c, doc_count: 1, n: {value: 4}, c: {value: 4, value_as_string: '4.0'}}
            - {key: d, doc_count: 1, n: {value: null}}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, c: {bucket_script: {buckets_path: {x: n}, script: params.x + 1, gap_policy: insert_zeros}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, n: {value: 2}, c: {value: 3}}
            - {key: b, doc_count: 1, n: {value: 2}, c: {value: 3}}
            - {key: c, doc_count: 1, n: {value: 4}, c: {value: 5}}
            - {key: d, doc_count: 1, n: {value: null}, c: {value: 1}}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, c: {bucket_script: {buckets_path: n, script: 'params._value * 2'}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, n: {value: 4}, c: {value: 8}}
            - {key: b, doc_count: 1, n: {value: 2}, c: {value: 4}}
            - {key: c, doc_count: 1, n: {value: 4}, c: {value: 8}}
            - {key: d, doc_count: 1, n: {value: 0}, c: {value: 0}}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs:
            t:
              terms: {field: tag}
              aggs: {n: {sum: {field: n}}, m: {sum: {field: m}}, c: {bucket_script: {buckets_path: [n, m], script: params._value0 + params._value1}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, m: {value: 30}, n: {value: 4}, c: {value: 34}}
            - {key: b, doc_count: 1, m: {value: 5}, n: {value: 2}, c: {value: 7}}
            - {key: c, doc_count: 1, m: {value: 0}, n: {value: 4}, c: {value: 4}}
            - {key: d, doc_count: 1, m: {value: 0}, n: {value: 0}, c: {value: 0}}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, c: {bucket_script: {buckets_path: {x: n}, script: {source: 'params.x * params.k', params: {k: 10}}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 2, n: {value: 4}, c: {value: 40}}
            - {key: b, doc_count: 1, n: {value: 2}, c: {value: 20}}
            - {key: c, doc_count: 1, n: {value: 4}, c: {value: 40}}
            - {key: d, doc_count: 1, n: {value: 0}, c: {value: 0}}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          query: {term: {tag: a}}
          aggs:
            t:
              terms: {field: tag}
              aggs:
                f: {filter: {term: {kind: x}}, aggs: {n: {sum: {field: n}}}}
                k: {terms: {field: kind}, aggs: {n: {sum: {field: n}}}}
                c: {bucket_script: {buckets_path: {a: f>n, b: "k['y']>n"}, script: params.a - params.b}}
        status: 200
        match: {aggregations.t.buckets.0.c: {value: -2}}

  - name: a selector keeps the buckets for which its script is true
    steps:
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, c: {bucket_selector: {buckets_path: {x: n}, script: params.x > 2}}}}}}
        status: 200
        match:
          aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 2, n: {value: 4}}, {key: c, doc_count: 1, n: {value: 4}}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_selector: {buckets_path: {c: _count}, script: params.c == 1}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: b, doc_count: 1}, {key: c, doc_count: 1}, {key: d, doc_count: 1}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, c: {bucket_selector: {buckets_path: {x: n}, script: params.x < 3}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 2, n: {value: 2}}, {key: b, doc_count: 1, n: {value: 2}}]}
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, c: {bucket_selector: {buckets_path: {x: n}, gap_policy: insert_zeros, script: params.x < 3}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 2, n: {value: 2}}, {key: b, doc_count: 1, n: {value: 2}}, {key: d, doc_count: 1, n: {value: null}}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {k: {terms: {field: kind}}, c: {bucket_selector: {buckets_path: {c: k._bucket_count}, script: params.c > 1}}}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: a, doc_count: 2, k: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: x, doc_count: 1}, {key: y, doc_count: 1}]}}]

  - name: buckets are sorted and paged
    steps:
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, s: {bucket_sort: {sort: [{n: {order: desc}}]}}}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: a, doc_count: 2, n: {value: 4}}, {key: c, doc_count: 1, n: {value: 4}}, {key: b, doc_count: 1, n: {value: 2}}, {key: d, doc_count: 1, n: {value: 0}}]
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, s: {bucket_sort: {sort: [n], size: 2}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: d, doc_count: 1, n: {value: 0}}, {key: b, doc_count: 1, n: {value: 2}}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, s: {bucket_sort: {sort: [{n: desc}], from: 1, size: 1}}}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: c, doc_count: 1, n: {value: 4}}]}}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {from: 1, size: 2}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: b, doc_count: 1}, {key: c, doc_count: 1}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, s: {bucket_sort: {sort: [{n: desc}]}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: c, doc_count: 1, n: {value: 4}}, {key: a, doc_count: 2, n: {value: 2}}, {key: b, doc_count: 1, n: {value: 2}}]}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {avg: {field: n}}, s: {bucket_sort: {sort: [{n: asc}], gap_policy: insert_zeros}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: d, doc_count: 1, n: {value: null}}
            - {key: a, doc_count: 2, n: {value: 2}}
            - {key: b, doc_count: 1, n: {value: 2}}
            - {key: c, doc_count: 1, n: {value: 4}}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {n: {sum: {field: n}}, s: {bucket_sort: {sort: [{_count: desc}, {_key: desc}]}}}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: a, doc_count: 2, n: {value: 4}}, {key: d, doc_count: 1, n: {value: 0}}, {key: c, doc_count: 1, n: {value: 4}}, {key: b, doc_count: 1, n: {value: 2}}]
      - {do: POST /bucketpipe-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {from: 10}}}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {bucket_sort: {sort: [{_key: desc}], size: 2}}}}}}
        status: 200
        match: {aggregations.h.buckets: [{key: 4, doc_count: 1}, {key: 3, doc_count: 1}]}

  - name: a pipeline may use the result of another, whatever their order
    steps:
      - do: POST /bucketpipe-a/_search
        body:
          size: 0
          aggs:
            t:
              terms: {field: tag}
              aggs: {n: {sum: {field: n}}, s: {bucket_sort: {sort: [{c: desc}], size: 2}}, c: {bucket_script: {buckets_path: {x: n}, script: 'params.x * 2'}}}
            u: {max_bucket: {buckets_path: t>c}}
        status: 200
        match:
          aggregations.t.buckets: [{key: a, doc_count: 2, n: {value: 4}, c: {value: 8}}, {key: c, doc_count: 1, n: {value: 4}, c: {value: 8}}]
          aggregations.u: {value: 8, keys: [a, c]}

  - name: typed_keys and meta
    steps:
      - do: POST /bucketpipe-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1}, aggs: {a: {sum: {field: n}}, b: {bucket_script: {buckets_path: {x: a}, script: params.x}, meta: {x: 1}}}}}}
        status: 200
        text: '{"aggregations":{"sterms#t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":"a","doc_count":2,"sum#a":{"value":4.0},"simple_value#b":{"meta":{"x":1},"value":4.0}}]}}}'

  - name: scripts and sorts that make no sense are refused
    steps:
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {c: {bucket_script: {buckets_path: {x: n}, script: params.x}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: No aggregation found for path [n];'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_script: {buckets_path: {x: zz}, script: params.x}}}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: No aggregation found for path [zz];'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_script: {script: '1'}}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required [buckets_path]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_script: {buckets_path: {x: _count}}}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required [script]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {k: {terms: {field: kind}}, c: {bucket_script: {buckets_path: {x: k}, script: params.x}}}}}}
        differs:
          name: server-errors
          tandem: {status: 400}
          opensearch:
            status: 500
            match:
              error.type: search_phase_execution_exception
              error.reason: ''
              error.caused_by.type: aggregation_execution_exception
              error.caused_by.reason: 'buckets_path must reference either a number value or a single value numeric metric aggregation, got: [StringTerms] at aggregation [k]'
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_selector: {buckets_path: {x: _count}, script: 'true', foo: 1}}}}}}
        status: 400
        error: {type: parsing_exception, reason: 'Unexpected token VALUE_NUMBER in [c].'}
        match: {error.col: 132}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: [s] is configured to perform nothing. Please set either of [sort, size, from] to use bucket_sort;'
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {sort: [{zz: asc}]}}}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: No aggregation found for path [zz];'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {size: -1}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [size]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:83] failed to build [bucket_sort] after last required field arrived', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [size]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {size: 0}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [size]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:83] failed to build [bucket_sort] after last required field arrived', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [size]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {from: -1}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [from]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:83] failed to build [bucket_sort] after last required field arrived', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:83] [bucket_sort] failed to parse field [from]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {sort: []}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: [s] is configured to perform nothing. Please set either of [sort, size, from] to use bucket_sort;'
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {s: {bucket_sort: {foo: 1}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:76] [bucket_sort] unknown field [foo]'}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {s: {bucket_sort: {size: 1}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: bucket_sort aggregation [s] must be declared inside of another aggregation;'}

  - name: scripts that fail are refused
    steps:
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_script: {buckets_path: {x: _count}, script: params.}}}}}}
        status: 400
        match: {error.type: search_phase_execution_exception, error.reason: '', error.caused_by.type: script_exception, error.caused_by.reason: compile error}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_script: {buckets_path: {x: _count}, script: "'a'"}}}}}}
        status: 400
        match: {error.type: search_phase_execution_exception, error.reason: '', error.caused_by.type: script_exception, error.caused_by.reason: compile error}
      - do: POST /bucketpipe-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {bucket_selector: {buckets_path: {x: _count}, script: params.x}}}}}}
        status: 400
        match: {error.type: search_phase_execution_exception, error.reason: '', error.caused_by.type: script_exception, error.caused_by.reason: runtime error}
