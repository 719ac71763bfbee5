about: Terms aggregations with include and exclude.

indices: [include-a]

differences:
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - {do: PUT /include-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, n: {type: integer}, p: {type: double}, day: {type: date}, flag: {type: boolean}, at: {type: ip}}}}, status: 200}
  - do: POST /include-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: [apple, pear], n: 1, p: 1.5, day: '2024-01-01', flag: true, at: '10.0.0.1'}
      - {index: {}}
      - {tag: [apricot, a.b], n: 2, p: 2.5, day: '2024-01-02', flag: false, at: '10.0.0.2'}
      - {index: {}}
      - {tag: [Apple, plum, axb], n: 3, p: 3, day: '2024-01-03', at: '10.0.0.3'}
      - {index: {}}
      - {tag: [apple, plum], n: 4}
    status: 200
    match: {errors: false}

scenarios:
  - name: a regular expression chooses whole terms
    steps:
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: 'ap.*'}}}}, status: 200, match: {aggregations.t.buckets: [{key: apple, doc_count: 2}, {key: apricot, doc_count: 1}]}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, exclude: 'ap.*'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: plum, doc_count: 2}, {key: Apple, doc_count: 1}, {key: a.b, doc_count: 1}, {key: axb, doc_count: 1}, {key: pear, doc_count: 1}]}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: '[ap].*', exclude: '.*(le|r)'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: plum, doc_count: 2}, {key: a.b, doc_count: 1}, {key: apricot, doc_count: 1}, {key: axb, doc_count: 1}]}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: a.b}}}}, status: 200, match: {aggregations.t.buckets: [{key: a.b, doc_count: 1}, {key: axb, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: 'a\.b'}}}}, status: 200, match: {aggregations.t.buckets: [{key: a.b, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: ap}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: ''}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: '@&~(ap.+)'}}}}
        status: 200
        match: {aggregations.t.buckets: []}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: 'p.*', size: 1}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 1, buckets: [{key: plum, doc_count: 2}]}}

  - name: a list chooses exact values
    steps:
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: [apple, plum, zz]}}}}, status: 200, match: {aggregations.t.buckets: [{key: apple, doc_count: 2}, {key: plum, doc_count: 2}]}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, exclude: [apple, plum]}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: Apple, doc_count: 1}, {key: a.b, doc_count: 1}, {key: apricot, doc_count: 1}, {key: axb, doc_count: 1}, {key: pear, doc_count: 1}]
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: [apple, plum], exclude: [plum]}}}}, status: 200, match: {aggregations.t.buckets: [{key: apple, doc_count: 2}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, include: []}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, include: [1, 3]}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1, doc_count: 1}, {key: 3, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, exclude: ['1', '3']}}}}, status: 200, match: {aggregations.t.buckets: [{key: 2, doc_count: 1}, {key: 4, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, include: [1.5]}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: p, include: [1.5, 3]}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1.5, doc_count: 1}, {key: 3, doc_count: 1}]}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, include: ['2024-01-02', '2024-01-03']}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: 1704153600000, key_as_string: '2024-01-02T00:00:00.000Z', doc_count: 1}, {key: 1704240000000, key_as_string: '2024-01-03T00:00:00.000Z', doc_count: 1}]
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: flag, include: [true]}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1, key_as_string: 'true', doc_count: 1}]}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: at, include: ['10.0.0.1', '10.0.0.3']}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '10.0.0.1', doc_count: 1}, {key: '10.0.0.3', doc_count: 1}]}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: at, exclude: ['10.0.0.1']}}}}, status: 200, match: {aggregations.t.buckets: [{key: '10.0.0.2', doc_count: 1}, {key: '10.0.0.3', doc_count: 1}]}}

  - name: a regular expression and a list cannot be mixed
    steps:
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: 'ap.*', exclude: [apricot]}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:74] [terms] failed to parse field [exclude]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:84] [terms] failed to parse field [exclude]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: Cannot mix a regex-based include with a set-based method}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: [apple, plum], exclude: 'pl.*'}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:84] [terms] failed to parse field [exclude]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: Cannot mix a set-based include with a regex-based method}

  - name: partitions split the values into disjoint parts
    steps:
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 0, num_partitions: 3}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: Apple, doc_count: 1}, {key: axb, doc_count: 1}, {key: pear, doc_count: 1}]}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 1, num_partitions: 3}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: plum, doc_count: 2}, {key: a.b, doc_count: 1}]}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 2, num_partitions: 3}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: apple, doc_count: 2}, {key: apricot, doc_count: 1}]}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, include: {partition: 0, num_partitions: 2}}}}}, status: 200, match: {aggregations.t.buckets: [{key: 3, doc_count: 1}, {key: 4, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, include: {partition: 1, num_partitions: 2}}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1, doc_count: 1}, {key: 2, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: p, include: {partition: 0, num_partitions: 2}}}}}, status: 200, match: {aggregations.t.buckets: [{key: 2.5, doc_count: 1}]}}
      - {do: POST /include-a/_search, body: {size: 0, aggs: {t: {terms: {field: at, include: {partition: 0, num_partitions: 2}}}}}, status: 200, match: {aggregations.t.buckets: [{key: '10.0.0.2', doc_count: 1}]}}

  - name: include and exclude that do not fit are refused
    steps:
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, include: '1.*'}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match:
          error.root_cause.0.reason: 'Aggregation [t] cannot support regular expression style include/exclude settings as they can only be applied to string fields. Use an array of numeric values for include/exclude clauses used to filter numeric fields'
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: at, include: '10.*'}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match:
          error.root_cause.0.reason: 'Aggregation [t] cannot support regular expression style include/exclude settings as they can only be applied to string fields. Use an array of values for include/exclude clauses'
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, include: [x]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: number_format_exception, cause: number_format_exception}
        match: {error.root_cause.0.reason: 'For input string: "x"'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: '[a'}}}}
        status: 400
        match: {error.root_cause.0.reason: "expected ']' at position 2"}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 3, num_partitions: 3}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:90] [terms] failed to parse field [include]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: Partition must be >=0 and < numPartition which is 3}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: -1, num_partitions: 3}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:91] [terms] failed to parse field [include]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: Partition must be >=0 and < numPartition which is 3}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 0}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:71] [terms] failed to parse field [include]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: 'Missing [num_partitions] parameter for partition-based include'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {num_partitions: 3}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:76] [terms] failed to parse field [include]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: 'Missing [partition] parameter for partition-based include'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 0, num_partitions: 0}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:90] [terms] failed to parse field [include]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: Partition must be >=0 and < numPartition which is 0}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: 0, num_partitions: 3}, exclude: a}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:102] [terms] failed to parse field [exclude]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: Cannot specify any excludes when using a partition-based include}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {pattern: 'a.*'}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:68] [terms] failed to parse field [include]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: 'Unknown parameter in Include/Exclude clause: pattern'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {partition: a, num_partitions: 2}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:57] [terms] failed to parse field [include]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:70] [terms] failed to parse field [include]', cause: number_format_exception}
            match: {error.caused_by.reason: 'For input string: "a"'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {foo: 1}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:64] [terms] failed to parse field [include]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: 'Unknown parameter in Include/Exclude clause: foo'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: {foo: []}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:64] [terms] failed to parse field [include]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: 'Unknown parameter in Include/Exclude clause: foo'}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: 5}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: "[1:57] [terms] include doesn't support values of type: VALUE_NUMBER"}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: [[a]]}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:58] [terms] failed to parse field [include]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: Array elements in include/exclude clauses should be string values}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: [{a: 1}]}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:58] [terms] failed to parse field [include]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: Array elements in include/exclude clauses should be string values}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, exclude: {partition: 0, num_partitions: 2}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: "[1:57] [terms] exclude doesn't support values of type: START_OBJECT"}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, exclude: 5}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: "[1:57] [terms] exclude doesn't support values of type: VALUE_NUMBER"}
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, include: '${a*1001}'}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'The length of regex [1001] used in the request has exceeded the allowed maximum of [1000]. This maximum can be set by changing the [index.max_regex_length] index level setting.'
      - do: POST /include-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, exclude: '${a*1001}'}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'The length of regex [1001] used in the request has exceeded the allowed maximum of [1000]. This maximum can be set by changing the [index.max_regex_length] index level setting.'
