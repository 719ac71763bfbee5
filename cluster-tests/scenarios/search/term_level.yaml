about: regexp, fuzzy, terms lookup, bitmaps and search.allow_expensive_queries.

indices: [term-level]
settings: [search.allow_expensive_queries]

differences:
  - {name: complement, why: "OpenSearch 3.1.0 ignores the flag COMPLEMENT. Tandem obeys it, as OpenSearch 3.8.0 does."}

before:
  - do: PUT /term-level
    body:
      settings: {number_of_shards: 1, number_of_replicas: 0}
      mappings:
        properties:
          text: {type: text, copy_to: [cased, prefixed]}
          cased: {type: text, analyzer: whitespace}
          prefixed: {type: text, index_prefixes: {}}
          only: {type: match_only_text}
          key: {type: keyword, copy_to: [lower, column]}
          lower: {type: keyword, normalizer: lowercase}
          column: {type: keyword, index: false}
          wild: {type: wildcard}
          flat: {type: flat_object}
          constant: {type: constant_keyword, value: Quick}
          number: {type: integer}
          long: {type: long}
    status: 200
  - do: POST /term-level/_bulk?refresh=true
    lines:
      - {index: {_id: '0'}}
      - {text: The Quick brown fox, only: The Quick brown fox, key: Quick, wild: Quick, flat: {a: Quick}, constant: Quick, number: 0}
      - {index: {_id: '1'}}
      - {text: quick quiet brown bread and a fox fox, only: quick quiet brown bread and a fox fox, key: quack, wild: quack, flat: {a: quack}, constant: Quick, number: 1}
      - {index: {_id: '2'}}
      - {text: brown quick fox jumps, only: brown quick fox jumps, key: a~b, wild: a~b, flat: {a: a~b}, constant: Quick, number: 2}
      - {index: {_id: '3'}}
      - {text: quack browse, only: quack browse, key: '007', wild: '007', flat: {a: '007'}, constant: Quick, number: 3}
    status: 200
    match: {errors: false}

scenarios:
  - name: patterns, edit distances and lookups select terms
    steps:
      # Field types.
      - do: POST /term-level/_search
        body: {query: {regexp: {cased: Q.*}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {lower: Q.*}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {column: Q.*}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {wild: Q.*}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {flat.a: Q.*}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {constant: Q.*}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {number: Q.*}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'Can only use regexp queries on keyword and text fields - not on [number] which is of type [integer]'}
      - do: POST /term-level/_search
        body: {query: {regexp: {only: qua.k}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 1.0}
      # Operators and options.
      - do: POST /term-level/_search
        body: {query: {regexp: {key: q@&.*k|#}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: <1-10>}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: {value: <1-10>, flags: NONE}}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: '\d{2,}|"a~b"'}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: {value: 'QU[^a]CK', case_insensitive: true}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {text: {value: q.*, rewrite: scoring_boolean}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.7082193, hits.hits.1._score: 0.5381543}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: a~c}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: {value: a~c, flags: COMPLEMENT}}}}
        differs:
          name: complement
          tandem: {status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '2'}, close: {hits.hits.0._score: 1.0}}
          opensearch: {status: 200, length: {hits.hits: 0}}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: (a}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: expected '')'' at position 2'}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: {value: a, flags: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Unknown regexp flag [x]'}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: {value: '.*a.{4}', max_determinized_states: 5}}}}
        status: 400
        regex: {error.root_cause.0.reason: .*would require more than \d+ effort.*}
      # A query string normalizes patterns as the analyzer does.
      - do: POST /term-level/_search
        body: {query: {query_string: {query: 'text:/QUA.*/'}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {query_string: {query: 'cased:Qu*'}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {simple_query_string: {query: Qu*, fields: [cased]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - {do: PUT /term-level/_settings, body: {index.max_regex_length: 3}, status: 200}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: abcd}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: The length of regex [4] used in the Regexp Query request has exceeded the allowed maximum of [3]. This maximum can be set by changing the [index.max_regex_length] index level setting.'}
      - do: POST /term-level/_search
        body: {query: {query_string: {query: /abcd/}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: The length of regex [4] used in the [query_string] has exceeded the allowed maximum of [3]. This maximum can be set by changing the [index.max_regex_length] index level setting.'}
      # Fuzzy terms.
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: quick}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.16984521, hits.hits.1._score: 0.16984521}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: {value: quick, fuzziness: 2, prefix_length: 3}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.19678615, hits.hits.1._score: 0.16984521}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: {value: qiuck, transpositions: false}}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: {value: quick, max_expansions: 1}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.16984521, hits.hits.1._score: 0.16984521}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: {value: quick, rewrite: constant_score}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {key: Quack}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.43780828, hits.hits.1._score: 0.43780828}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {column: Quack}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {number: '1'}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Can only use fuzzy queries on keyword and text fields - not on [number] which is of type [integer]'}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: {value: a, max_expansions: 0}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: maxExpansions must be positive.'}
      # Lookups and bitmaps. The bitmap holds 1 and 2.
      - {do: PUT /term-level/_mapping, body: {properties: {bits: {type: binary, store: true}}}, status: 200}
      - {do: 'PUT /term-level/_doc/list?routing=r', body: {bits: OjAAAAEAAAAAAAEAEAAAAAEAAgA=, flat: [{a: quack}, {a: ['007']}]}, status: 201}
      - do: POST /term-level/_search
        body: {query: {terms: {key: {index: term-level, id: list, path: flat.a, routing: r}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {terms: {key: {index: term-level, id: none, path: key}}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /term-level/_search
        body: {query: {terms: {key: {index: term-level, path: key}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [id]'}
      - do: POST /term-level/_search
        body: {query: {terms: {number: {index: term-level, id: list, path: bits, store: true}, value_type: bitmap}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {terms: {number: [OjAAAAEAAAAAAAEAEAAAAAEAAgA=], value_type: bitmap}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {terms: {long: [OjAAAAEAAAAAAAEAEAAAAAEAAgA=], value_type: bitmap}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Field [long] of type [long] does not support bitmap queries'}
      - do: POST /term-level/_search
        body: {query: {terms: {number: [YWJj], value_type: bitmap}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Failed to deserialize the bitmap.'}
      - do: POST /term-level/_search
        body: {query: {terms: {number: [1], value_type: bitmap}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Invalid value for bitmap type: Expected a single-element array with a base64 encoded serialized bitmap.'}
      # Expensive queries.
      - {do: PUT /_cluster/settings, body: {transient: {search.allow_expensive_queries: false}}, status: 200}
      - do: POST /term-level/_search
        body: {query: {prefix: {text: qua}}}
        status: 400
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: '[prefix] queries cannot be executed when ''search.allow_expensive_queries'' is set to false. For optimised prefix queries on text fields please enable [index_prefixes].'}
      - do: POST /term-level/_search
        body: {query: {prefix: {prefixed: qua}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {wildcard: {key: q*k}}}
        status: 400
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: '[wildcard] queries cannot be executed when ''search.allow_expensive_queries'' is set to false.'}
      - do: POST /term-level/_search
        body: {query: {wildcard: {wild: q*k}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /term-level/_search
        body: {query: {regexp: {key: q}}}
        status: 400
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: '[regexp] queries cannot be executed when ''search.allow_expensive_queries'' is set to false.'}
      - do: POST /term-level/_search
        body: {query: {fuzzy: {text: q}}}
        status: 400
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: '[fuzzy] queries cannot be executed when ''search.allow_expensive_queries'' is set to false.'}
      - do: POST /term-level/_search
        body: {query: {range: {key: {gte: a}}}}
        status: 400
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: '[range] queries on [text] or [keyword] fields cannot be executed when ''search.allow_expensive_queries'' is set to false.'}
