about: Term vectors and more_like_this.
indices: [terms-a]
scenarios:
  - name: the terms of a document are listed, and find similar documents
    steps:
      - do: PUT /terms-a
        body: {settings: {refresh_interval: -1}, mappings: {properties: {t: {type: text, term_vector: with_positions_offsets}, y: {type: text, term_vector: 'yes'}, u: {type: text}, k: {type: keyword}, n: {type: long}}}}
        status: 200
      - do: POST /terms-a/_bulk?refresh
        lines: [{index: {_id: '1'}}, {t: [é bb., bb], y: a, k: [X y, z]}, {index: {_id: '2'}}, {t: bb ccc, k: z}, {index: {_id: '3'}}, {t: ccc ccc dddd}]
        status: 200
        match: {errors: false}
      - do: GET /terms-a/_termvectors/1
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {bb: {term_freq: 2, tokens: [{position: 1, start_offset: 2, end_offset: 4}, {position: 102, start_offset: 6, end_offset: 8}]}, é: {term_freq: 1, tokens: [{position: 0, start_offset: 0, end_offset: 1}]}}}, y: {field_statistics: {sum_doc_freq: 1, doc_count: 1, sum_ttf: 1}, terms: {a: {term_freq: 1}}}}}
      - do: GET /terms-a/_termvectors/1?fields=k*,n&term_statistics&offsets=false
        status: 200
        match: {found: true, _version: 1, term_vectors: {k: {field_statistics: {sum_doc_freq: 3, doc_count: 2, sum_ttf: 3}, terms: {X y: {doc_freq: 1, ttf: 1, term_freq: 1, tokens: [{position: 0}]}, z: {doc_freq: 2, ttf: 2, term_freq: 1, tokens: [{position: 1}]}}}}}
      - do: GET /terms-a/_termvectors/2?positions=false&field_statistics=false
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {terms: {bb: {term_freq: 1, tokens: [{start_offset: 0, end_offset: 2}]}, ccc: {term_freq: 1, tokens: [{start_offset: 3, end_offset: 6}]}}}}}
      - do: GET /terms-a/_termvectors/9
        status: 200
        match: {found: false, _version: 0}
      - do: POST /terms-a/_termvectors
        body: {doc: {t: bb q}, term_statistics: true}
        status: 200
        match: {found: true, _version: 0, term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {bb: {doc_freq: 2, ttf: 3, term_freq: 1, tokens: [{position: 0, start_offset: 0, end_offset: 2}]}, q: {term_freq: 1, tokens: [{position: 1, start_offset: 3, end_offset: 4}]}}}}}
      - do: POST /terms-a/_termvectors
        body: {_id: '2', per_field_analyzer: {t: keyword}}
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {bb ccc: {term_freq: 1, tokens: [{position: 0, start_offset: 0, end_offset: 6}]}}}}}
      - do: POST /terms-a/_termvectors
        body: {_id: '3', filter: {max_num_terms: 1}}
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {ccc: {term_freq: 2, tokens: [{position: 0, start_offset: 0, end_offset: 3}, {position: 1, start_offset: 4, end_offset: 7}], score: 2.575364}}}}}
      - do: POST /terms-a/_termvectors
        body: {_id: '3', filter: {max_doc_freq: 1, min_word_length: 2}}
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {dddd: {term_freq: 1, tokens: [{position: 2, start_offset: 8, end_offset: 12}], score: 1.6931472}}}}}
      - do: POST /terms-a/_termvectors
        body: {}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: id or doc is missing;'}
      - do: POST /terms-a/_termvectors
        body: {x: 1}
        status: 400
        match: {error.type: parse_exception, error.reason: 'failed to parse term vectors request. unknown field [x]'}
      - do: POST /terms-a/_termvectors
        body: {_id: '1', doc: {}}
        status: 400
        match: {error.type: parse_exception, error.reason: 'failed to parse term vectors request. either [id] or [doc] can be specified, but not both!'}
      - do: POST /terms-a/_termvectors
        body: {_id: '1', filter: {x: 1}}
        status: 400
        match: {error.type: parse_exception, error.reason: 'failed to parse term vectors request. the field [x] is not valid for filter parameter for term vector request'}
      - do: GET /terms-a/_mtermvectors?ids=1,9&fields=y
        status: 200
        match: {docs.0._id: '1', docs.0.found: true, docs.0.term_vectors: {y: {field_statistics: {sum_doc_freq: 1, doc_count: 1, sum_ttf: 1}, terms: {a: {term_freq: 1}}}}, docs.1._id: '9', docs.1.found: false}
      - do: POST /terms-a/_mtermvectors
        body: {ids: ['1'], parameters: {fields: [y]}}
        status: 200
        match: {docs.0._id: '1', docs.0.found: true, docs.0.term_vectors: {y: {field_statistics: {sum_doc_freq: 1, doc_count: 1, sum_ttf: 1}, terms: {a: {term_freq: 1}}}}}
      - do: POST /_mtermvectors
        body: {docs: [{_index: terms-none, _id: '1'}, {_index: terms-a, _id: 2}]}
        status: 200
        match: {docs.0._id: '1', docs.0.error.type: index_not_found_exception, docs.1._id: '2', docs.1.found: true, docs.1.term_vectors: {t: {field_statistics: {sum_doc_freq: 6, doc_count: 3, sum_ttf: 8}, terms: {bb: {term_freq: 1, tokens: [{position: 0, start_offset: 0, end_offset: 2}]}, ccc: {term_freq: 1, tokens: [{position: 1, start_offset: 3, end_offset: 6}]}}}}}
      - do: POST /_mtermvectors
        body: {}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: multi term vectors: no documents requested;'}
      - do: POST /_mtermvectors
        body: {ids: ['1']}
        status: 400
        match: {error.type: action_request_validation_exception, error.reason: 'Validation Failed: 1: index is missing;2: at multi term vectors for doc 0;'}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.0._score: 0.70791817}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], unlike: bb, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '3', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.70791817}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], boost_terms: 2, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.0._score: 2.2504954}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], max_query_terms: 1, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '3', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.28377578}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], stop_words: [ccc], min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 0.42414236}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], max_doc_freq: 1, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 0.42414236}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], max_word_length: 2, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.28377578}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], minimum_should_match: 2, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '3', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.70791817}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], analyzer: keyword, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [n], min_term_freq: 1, min_doc_freq: 1}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: more_like_this only supports text/keyword fields: [n]'}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [t], x: 1, min_term_freq: 1, min_doc_freq: 1}}}
        status: 400
        match: {error.type: parsing_exception, error.reason: '[mlt] query does not support [x]'}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb ccc ccc dddd, fields: [n], fail_on_unsupported_field: false, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: {_id: '2'}, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 0.3797345}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: {_id: '2'}, include: true, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 0.57191175}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: {doc: {t: dddd}}, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 0.42414236}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: {_index: terms-none, _id: '1'}, min_term_freq: 1, min_doc_freq: 1}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: bb, min_term_freq: 1, min_doc_freq: 1}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: [more_like_this] query cannot infer the field to analyze the free text, you should update the [index.query.default_field] index setting to a field that exists in the mapping or set the [fields] option in the query.'}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {like: {}, min_term_freq: 1, min_doc_freq: 1}}}
        status: 400
        match: {error.type: parse_exception, error.reason: 'failed to parse More Like This item. neither [id] nor [doc] is specified!'}
      - do: POST /terms-a/_search
        body: {query: {more_like_this: {min_term_freq: 1, min_doc_freq: 1}}}
        status: 400
        match: {error.type: parsing_exception, error.reason: more_like_this requires 'like' to be specified}
      - do: PUT /terms-a/_doc/4
        body: {t: bb}
        status: 201
      - do: GET /terms-a/_termvectors/4?realtime=false
        status: 200
        match: {found: false, _version: 0}
      - do: GET /terms-a/_termvectors/4?term_statistics
        status: 200
        match: {found: true, _version: 1, term_vectors: {t: {field_statistics: {sum_doc_freq: 7, doc_count: 4, sum_ttf: 9}, terms: {bb: {doc_freq: 3, ttf: 4, term_freq: 1, tokens: [{position: 0, start_offset: 0, end_offset: 2}]}}}}}
