about: Phrase prefixes, queries across fields, common terms and wrapped queries.

indices: [full-text]

differences:
  - {name: combined-fields, why: OpenSearch 3.1.0 lacks the query. The scores and errors are those of OpenSearch 3.8.0.}

before:
  - do: PUT /full-text
    body:
      settings: {number_of_shards: 1, number_of_replicas: 0}
      mappings:
        properties:
          text: {type: text, copy_to: [english, prefixed]}
          other: {type: text}
          english: {type: text, analyzer: english}
          prefixed: {type: text, index_prefixes: {}}
          only: {type: match_only_text}
          typed: {type: search_as_you_type}
          key: {type: keyword}
          day: {type: date}
    status: 200
  - do: POST /full-text/_bulk?refresh=true
    lines:
      - {index: {_id: '0'}}
      - {text: The Quick brown fox, typed: The Quick brown fox, only: The Quick brown fox, other: lazy dog, key: Quick, day: '2020-01-01'}
      - {index: {_id: '1'}}
      - {text: quick quiet brown bread and a fox fox, typed: quick quiet brown bread and a fox fox, only: quick quiet brown bread and a fox fox, other: quick fox, key: quack, day: '2020-01-02'}
      - {index: {_id: '2'}}
      - {text: brown quick fox jumps, typed: brown quick fox jumps, only: brown quick fox jumps, other: brown dog dog, key: a~b, day: '2020-01-03'}
      - {index: {_id: '3'}}
      - {text: quack browse, typed: quack browse, only: quack browse, other: fox, key: '007', day: '2020-01-04'}
    status: 200
    match: {errors: false}

scenarios:
  - name: words are found by prefix, across fields and by frequency
    steps:
      # Phrase prefixes.
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {text: qu}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.7082193, hits.hits.1._score: 0.5381543}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {text: quick bro}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.9130107}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {prefixed: quick bro}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.22001688}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {only: quick bro}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {typed: quick bro}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.9137293}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {key: quick bro}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Can only use phrase prefix queries on text fields - not on [key] which is of type [keyword]'}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {text: {query: quick b, slop: 2}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 1.4863311, hits.hits.1._score: 0.72588253}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {text: {query: qui, max_expansions: 1}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.16984521, hits.hits.1._score: 0.16984521}
      - do: POST /full-text/_search
        body: {query: {match_phrase_prefix: {text: {query: the, analyzer: stop, zero_terms_query: all}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /full-text/_search
        body: {query: {multi_match: {query: quick f, type: phrase_prefix, fields: [text, other]}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.8623272, hits.hits.1._score: 0.33969042}
      # Several fields as one.
      - do: POST /full-text/_search
        body: {query: {multi_match: {query: quick dog, type: cross_fields, fields: [text, other], operator: and}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.54965186, hits.hits.1._score: 0.4849121}
      - do: POST /full-text/_search
        body: {query: {multi_match: {query: quick fox, type: cross_fields, fields: [text, other^2, english, only], tie_breaker: 0.3}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 2.20785, hits.hits.1._score: 2.2052836}
      - do: POST /full-text/_search
        body: {query: {multi_match: {query: a, type: cross_fields, fields: [text, other], fuzziness: 1}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Fuzziness not allowed for type [cross_fields]'}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick fox, fields: [text, other^2.5]}}}
        differs:
          name: combined-fields
          tandem: {status: 200, length: {hits.hits: 4}, match: {hits.hits.0._id: '1', hits.hits.1._id: '0'}, close: {hits.hits.0._score: 0.5142111, hits.hits.1._score: 0.33138502}}
          opensearch: {status: 400}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick dog, fields: [text, other], operator: and}}}
        differs:
          name: combined-fields
          tandem: {status: 200, length: {hits.hits: 2}, match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}, close: {hits.hits.0._score: 0.58122176, hits.hits.1._score: 0.4926963}}
          opensearch: {status: 400}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick dog jumps, fields: [text, other], minimum_should_match: 2}}}
        differs:
          name: combined-fields
          tandem: {status: 200, length: {hits.hits: 2}, match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}, close: {hits.hits.0._score: 1.111786, hits.hits.1._score: 0.4926963}}
          opensearch: {status: 400}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick fox, fields: [text, english]}}}
        differs:
          name: combined-fields
          tandem: {status: 400, match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: All fields in [combined_fields] query must have the same search analyzer'}}
          opensearch: {status: 400}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick fox, fields: [key]}}}
        differs:
          name: combined-fields
          tandem: {status: 400, match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Field [key] of type [keyword] does not support [combined_fields] queries'}}
          opensearch: {status: 400}
      - do: POST /full-text/_search
        body: {query: {combined_fields: {query: quick fox, fields: [text^0.5]}}}
        differs:
          name: combined-fields
          tandem: {status: 400, match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: weight must be greater or equal to 1'}}
          opensearch: {status: 400}
      # Options of query_string.
      - do: POST /full-text/_search
        body: {query: {query_string: {query: quick dog, fields: [text, other], type: cross_fields, default_operator: and}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.54965186, hits.hits.1._score: 0.4849121}
      - do: POST /full-text/_search
        body: {query: {query_string: {query: quick f, fields: [text, other], type: phrase_prefix}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.8623272, hits.hits.1._score: 0.33969042}
      - do: POST /full-text/_search
        body: {query: {query_string: {query: 'text:quiet~', fuzziness: 2}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.19678615, hits.hits.1._score: 0.101907134}
      - do: POST /full-text/_search
        body: {query: {query_string: {query: 'text:"Quick brown"', quote_analyzer: whitespace}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /full-text/_search
        body: {query: {query_string: {query: 'day:2020-01-02', time_zone: '-03:00'}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 1.0}
      # Common terms.
      - do: POST /full-text/_search
        body: {query: {common: {text: {query: quick fox jumps bread, cutoff_frequency: 0.3}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.91301084, hits.hits.1._score: 0.7210645}
      - do: POST /full-text/_search
        body: {query: {common: {text: {query: fox brown, minimum_should_match: {high_freq: 1}}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.33969042, hits.hits.1._score: 0.33969042}
      - do: POST /full-text/_search
        body: {query: {match: {text: {query: quick jumps, cutoff_frequency: 0.3}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.7431656}
      # Wrapped queries.
      - do: POST /full-text/_search
        body: {query: {wrapper: {query: eyJ0ZXJtIjp7InRleHQiOiJqdW1wcyJ9fQ==}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5733204}
      - do: POST /full-text/_search
        body: {query: {wrapper: {}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: '[wrapper] query malformed'}
      - do: POST /full-text/_search
        body: {query: {template: {term: {text: jumps}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5733204}
