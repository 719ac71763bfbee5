about: Span and intervals queries.

indices: [positions]

before:
  - do: PUT /positions
    body:
      settings: {number_of_shards: 1, number_of_replicas: 0}
      mappings:
        properties:
          text: {type: text, copy_to: [prefixed]}
          other: {type: text}
          prefixed: {type: text, index_prefixes: {}}
          only: {type: match_only_text}
          key: {type: keyword}
    status: 200
  - do: POST /positions/_bulk?refresh=true
    lines:
      - {index: {_id: '0'}}
      - {text: The Quick brown fox, only: The Quick brown fox, other: lazy dog, key: Quick}
      - {index: {_id: '1'}}
      - {text: quick quiet brown bread and a fox fox, only: quick quiet brown bread and a fox fox, other: quick fox, key: quack}
      - {index: {_id: '2'}}
      - {text: brown quick fox jumps, only: brown quick fox jumps, other: brown dog dog, key: a~b}
      - {index: {_id: '3'}}
      - {text: quack browse, only: quack browse, other: fox, key: '007'}
    status: 200
    match: {errors: false}

scenarios:
  - name: spans and intervals match and score by positions
    steps:
      # Spans.
      - do: POST /positions/_search
        body: {query: {span_term: {text: fox}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.1829102, hits.hits.1._score: 0.16984521}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {text: quick}}, {span_term: {text: fox}}], slop: 5}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.33969042, hits.hits.1._score: 0.22292185}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {text: fox}}, {span_term: {text: quick}}], slop: 1, in_order: false}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.16589528, hits.hits.1._score: 0.13210183}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {text: quick}}, {span_gap: {text: 1}}, {span_term: {text: fox}}]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.33969042}
      - do: POST /positions/_search
        body: {query: {span_or: {clauses: [{span_term: {text: quick}}, {span_term: {text: fox}}]}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.46022573, hits.hits.1._score: 0.46022573}
      - do: POST /positions/_search
        body: {query: {span_not: {include: {span_term: {text: quick}}, exclude: {span_term: {text: brown}}, post: 1}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.16984521, hits.hits.1._score: 0.12299134}
      - do: POST /positions/_search
        body: {query: {span_first: {match: {span_term: {text: quick}}, end: 1}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.12299134}
      - do: POST /positions/_search
        body: {query: {span_containing: {big: {span_near: {clauses: [{span_term: {text: quick}}, {span_term: {text: fox}}], slop: 3}}, little: {span_term: {text: brown}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.33438277}
      - do: POST /positions/_search
        body: {query: {span_within: {big: {span_near: {clauses: [{span_term: {text: quick}}, {span_term: {text: fox}}], slop: 3}}, little: {span_term: {text: brown}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.5095356}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{field_masking_span: {query: {span_term: {other: quick}}, field: text}}, {span_term: {text: brown}}], slop: 3}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.32513487}
      - do: POST /positions/_search
        body: {query: {span_multi: {match: {prefix: {text: {value: qu, rewrite: top_terms_2}}}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.918028, hits.hits.1._score: 0.74316555}
      - do: POST /positions/_search
        body: {query: {span_multi: {match: {fuzzy: {text: quick}}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.918028, hits.hits.1._score: 0.74316555}
      - do: POST /positions/_search
        body: {query: {span_multi: {match: {range: {text: {gte: q}}}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 2.5603828, hits.hits.1._score: 2.3344665}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {prefixed: quick}}, {span_multi: {match: {prefix: {prefixed: bro}}}}]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.22001688}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {text: quick}}, {span_term: {other: fox}}]}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Cannot add clause other:fox to SpanNearQuery for field text'}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{match_all: {}}]}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'span_near [clauses] must be of type span query'}
      - do: POST /positions/_search
        body: {query: {span_near: {clauses: [{span_term: {text: {value: a, boost: 2}}}]}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'span_near [clauses] as a nested span clause can''t have non-default boost value [2.0]'}
      - do: POST /positions/_search
        body: {query: {span_first: {match: {span_term: {text: quick}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'span_first must have [end] set for it'}
      - do: POST /positions/_search
        body: {query: {span_term: {only: fox}}}
        status: 500
        match: {error.root_cause.0.type: illegal_state_exception, error.root_cause.0.reason: field "only" was indexed without position data; cannot run SpanTermQuery (term=fox)}
      # Intervals.
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: fox quick}}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: fox fox}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, ordered: true, max_gaps: 1}}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick brown fox, mode: unordered_no_overlap, max_gaps: 3}}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: bread and a fox, analyzer: stop, mode: ordered, max_gaps: 0}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: fox, use_field: other}}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {prefix: {prefix: QU}}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.6666666, hits.hits.1._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {wildcard: {pattern: b*d}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {regexp: {pattern: J.*, case_insensitive: true}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {fuzzy: {term: jumbs}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {all_of: {ordered: true, max_gaps: 0, intervals: [{any_of: {intervals: [{match: {query: quick}}, {match: {query: quick quiet}}]}}, {match: {query: brown}}]}}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {containing: {match: {query: bread}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.14285713}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {not_containing: {match: {query: brown}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {contained_by: {match: {query: brown jumps}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {not_contained_by: {match: {query: brown jumps}}}}}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.3333333, hits.hits.1._score: 0.14285713}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {overlapping: {match: {query: the quick}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {not_overlapping: {match: {query: the quick}}}}}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.14285713}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {before: {match: {query: jumps}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.5}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {after: {match: {query: the}}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {query: quick fox, filter: {script: {source: interval.gaps == 1}}}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.3333333}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {wildcard: {pattern: q*, max_expansions: 1}}}}}
        status: 500
        match: {error.root_cause.0.type: illegal_state_exception, error.root_cause.0.reason: 'Automaton [q*] expanded to too many terms (limit 1)'}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {match: {}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [query]'}
      - do: POST /positions/_search
        body: {query: {intervals: {text: {near: {}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Unknown interval type [near], expecting one of [match, any_of, all_of, prefix, wildcard, regexp]'}
      - do: POST /positions/_search
        body: {query: {intervals: {key: {match: {query: a}}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Can only use interval queries on text fields - not on [key] which is of type [keyword]'}
      - do: POST /positions/_search
        body: {query: {intervals: {only: {match: {query: a}}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Cannot create intervals over field [only] with no positions indexed'}
