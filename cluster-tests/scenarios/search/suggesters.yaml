about: The term and phrase suggesters, and fuzzy, regex and context completions.

indices: [suggesters-a]

before:
  - do: PUT /suggesters-a
    body: {settings: {number_of_replicas: 0, analysis: {filter: {sy: {type: synonym_graph, synonyms: ['ny,new york']}, sh: {type: shingle, max_shingle_size: 3}}, analyzer: {sy: {tokenizer: standard, filter: [sy]}, tri: {tokenizer: standard, filter: [lowercase, sh]}, rev: {tokenizer: standard, filter: [lowercase, reverse]}}}}, mappings: {properties: {t: {type: text, fields: {tri: {type: text, analyzer: tri}, rev: {type: text, analyzer: rev}}}, k: {type: keyword}, n: {type: long}, o: {type: nested, properties: {c: {type: completion}}}, sy: {type: completion, analyzer: sy}, st: {type: completion, analyzer: stop, preserve_position_increments: false}, at: {type: geo_point}, c: {type: completion, fields: {k: {type: keyword}, c: {type: completion}}}, x: {type: completion, contexts: [{name: kind, type: category}, {name: tag, type: category, path: k}]}, g: {type: completion, contexts: [{name: loc, type: geo, precision: 5km, path: at}]}}}}
    status: 200
  - do: GET /suggesters-a/_mapping/field/x,g
    status: 200
    match: {suggesters-a: {mappings: {g: {full_name: g, mapping: {g: {type: completion, analyzer: simple, preserve_separators: true, preserve_position_increments: true, max_input_length: 50, contexts: [{name: loc, type: GEO, precision: 5, path: at}]}}}, x: {full_name: x, mapping: {x: {type: completion, analyzer: simple, preserve_separators: true, preserve_position_increments: true, max_input_length: 50, contexts: [{name: kind, type: CATEGORY}, {name: tag, type: CATEGORY, path: k}]}}}}}}
  - do: PUT /suggesters-a/_doc/0?refresh=true
    body: {t: noble warriors, c: {input: Nirvana, weight: 3}, x: {input: tim, weight: 2, contexts: {kind: [cafe, food]}}, g: berlin, at: [13.4, 52.5]}
    status: 201
  - do: PUT /suggesters-a/_doc/1?refresh=true
    body: {t: nobel prize, o: {c: inner}, sy: ny times, st: the art of war, c: Nevermind, k: red, x: time, g: {input: bern, contexts: {loc: {lat: 46.9, lon: 7.4}}}}
    status: 201
  - do: PUT /suggesters-a/_doc/2?refresh=true
    body: {t: the nobel prize winner, c: {input: [nirvana live, nörd], weight: 0}, k: blue, x: {input: tin, contexts: {kind: [car, 1, true], tag: green}}, g: {input: bex, contexts: {loc: [u33d8zz, sr2y]}}}
    status: 201

scenarios:
  - name: the term suggester corrects each token
    steps:
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: []}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.8, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: nobel, score: 0.75, freq: 2}, {text: noble, score: 0.75, freq: 1}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, suggest_mode: always, sort: frequency, max_term_freq: 5}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: [{text: nobel, score: 0.8, freq: 2}]}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.8, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: nobel, score: 0.75, freq: 2}, {text: noble, score: 0.75, freq: 1}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, suggest_mode: popular}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: [{text: nobel, score: 0.8, freq: 2}]}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.8, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: nobel, score: 0.75, freq: 2}, {text: noble, score: 0.75, freq: 1}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, string_distance: damerau_levenshtein}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: []}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.8, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: nobel, score: 0.75, freq: 2}, {text: noble, score: 0.75, freq: 1}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, string_distance: levenshtein}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: []}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.6, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: nobel, score: 0.8, freq: 2}, {text: noble, score: 0.8, freq: 1}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, string_distance: jaro_winkler}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: []}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.9533333, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: noble, score: 0.96, freq: 1}, {text: nobel, score: 0.9533333, freq: 2}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: Noble priez nobl, term: {field: t, string_distance: ngram}}}}
        status: 200
        match: {suggest.s: [{text: noble, offset: 0, length: 5, options: []}, {text: priez, offset: 6, length: 5, options: [{text: prize, score: 0.7, freq: 2}]}, {text: nobl, offset: 12, length: 4, options: [{text: noble, score: 0.8, freq: 1}, {text: nobel, score: 0.7, freq: 2}]}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: bluu, term: {field: k}}}}
        status: 200
        match: {suggest.s.0.options: [{text: blue, score: 0.75, freq: 1}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: bluu, term: {field: n}}}}
        status: 200
        match: {suggest.s.0.options: []}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: bluu, term: {field: zz}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'no mapping found for field [zz]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, max_edits: 3}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: maxEdits must be between 1 and 2}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'suggester[term] doesn''t support field [x]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, suggest_mode: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: No enum constant org.opensearch.search.suggest.term.TermSuggestionBuilder.SuggestMode.X}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, sort: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: No enum constant org.opensearch.search.suggest.SortBy.X}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, string_distance: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: Illegal distance option x}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, size: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: size must be positive}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, accuracy: 2}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: accuracy must be between 0 and 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, prefix_length: -1}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: prefixLength must be positive}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, min_word_length: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: minWordLength must be greater or equal to 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, max_inspections: -1}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: maxInspections must be positive}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, max_term_freq: 1.5}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'if maxTermFreq is greater than 1, it must not be a fraction'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, min_doc_freq: -1}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: minDocFreq must be positive}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, analyzer: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'analyzer [x] doesn''t exists'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, term: {field: t, lowercase_terms: true}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'suggester[term] doesn''t support field [lowercase_terms]'}
      - do: POST /suggesters-a/_search?typed_keys
        body: {_source: false, suggest: {text: nobl, a: {term: {field: t}}, b: {phrase: {field: t}}, c: {completion: {field: c}}}}
        status: 200
        match: {suggest.term#a.0.options: [{text: nobel, score: 0.75, freq: 2}, {text: noble, score: 0.75, freq: 1}], suggest.phrase#b.0.options.0.text: nobel, suggest.phrase#b.0.options.1.text: noble, suggest.completion#c.0.options: []}
        close: {suggest.phrase#b.0.options.0.score: 0.4833575}
        length: {suggest.phrase#b.0.options: 2}
      - do: GET /suggesters-a/_search?suggest_field=t&suggest_text=nobl&suggest_size=1&suggest_mode=missing
        status: 200
        match: {suggest.t.0.options: [{text: nobel, score: 0.75, freq: 2}]}
  - name: the phrase suggester corrects the whole text
    steps:
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobl prize, suggest.s.0.options.1.text: nobel priez}
        close: {suggest.s.0.options.0.score: 0.07445858}
        length: {suggest.s.0.options: 3}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, max_errors: 2, highlight: {pre_tag: <, post_tag: '>'}}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobel prize, suggest.s.0.options.0.highlighted: <nobel prize>, suggest.s.0.options.1.text: noble prize, suggest.s.0.options.1.highlighted: <noble prize>}
        close: {suggest.s.0.options.0.score: 0.35934186}
        length: {suggest.s.0.options: 5}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, smoothing: {laplace: {alpha: 0.7}}}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobel priez, suggest.s.0.options.1.text: noble priez}
        close: {suggest.s.0.options.0.score: 0.16490024}
        length: {suggest.s.0.options: 2}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, smoothing: {linear: {trigram_lambda: 0.5, bigram_lambda: 0.3, unigram_lambda: 0.2}}}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobl prize, suggest.s.0.options.1.text: nobel priez}
        close: {suggest.s.0.options.0.score: 0.055103485}
        length: {suggest.s.0.options: 3}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, max_errors: 2, collate: {query: {source: {match_phrase: {'{{f}}': '{{suggestion}}'}}}, params: {f: t}}}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobel prize}
        close: {suggest.s.0.options.0.score: 0.35934186}
        length: {suggest.s.0.options: 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, max_errors: 2, collate: {query: {source: {match_phrase: {'{{f}}': '{{suggestion}}'}}}, params: {f: t}, prune: true}}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobel prize, suggest.s.0.options.0.collate_match: true, suggest.s.0.options.1.text: noble prize, suggest.s.0.options.1.collate_match: false}
        close: {suggest.s.0.options.0.score: 0.35934186}
        length: {suggest.s.0.options: 5}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: nobl priez, phrase: {field: t.tri, direct_generator: [{field: t.rev, pre_filter: rev, post_filter: rev, prefix_length: 0}]}}}}
        status: 200
        match: {suggest.s.0.options.0.text: nobel priez, suggest.s.0.options.1.text: nobl prize}
        close: {suggest.s.0.options.0.score: 0.080228314}
        length: {suggest.s.0.options: 3}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'suggester[phrase] doesn''t support field [x]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, gram_size: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: gramSize must be >= 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, max_errors: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: max_error must be > 0.0}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, confidence: -1}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: confidence must be >= 0.0}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, real_word_error_likelihood: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: real_word_error_likelihood must be > 0.0}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, token_limit: 0}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: token_limit must be >= 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, highlight: {pre_tag: a}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: Pre and post tag must both be null or both not be null.}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, smoothing: {x: {}}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'suggester[phrase] doesn''t support object field [x]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, smoothing: {linear_interpolation: {}}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'suggester[phrase] doesn''t support object field [linear_interpolation]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, smoothing: {linear: {trigram_lambda: 0.5}}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: linear smoothing lambdas must sum to 1}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, direct_generator: [{}]}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [field]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, direct_generator: [{field: t, x: 1}]}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:100] [direct_generator] unknown field [x]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, direct_generator: [{field: zz}]}}}}
        status: 200
        match: {suggest.s.0.options: []}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: a, phrase: {field: t, collate: {x: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'suggester[phrase][collate] doesn''t support field [x]'}
  - name: completions are found by fuzzy prefixes, synonyms and regular expressions
    steps:
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nirv, completion: {field: c, fuzzy: true}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 9.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 3.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nirw, completion: {field: c, fuzzy: {}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 9.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 3.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nrivana, completion: {field: c, fuzzy: {}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 3.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nrivana, completion: {field: c, fuzzy: {transpositions: false}}}}}
        status: 200
        match: {suggest.s.0.options: []}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nor, completion: {field: c, fuzzy: {}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 3.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nord, completion: {field: c, fuzzy: {unicode_aware: true}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: nörd, _index: suggesters-a, _id: '2', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nirvana, completion: {field: c, fuzzy: {fuzziness: 2}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 15.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 5.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ni, completion: {field: c, fuzzy: {}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 6.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 2.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: mirv, completion: {field: c, fuzzy: {prefix_length: 0}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 3.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 0.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: nirvxxa, completion: {field: c, fuzzy: {fuzziness: AUTO}}}}}
        status: 200
        match: {suggest.s.0.options: []}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: a, completion: {field: c, fuzzy: {x: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:82] [fuzzy] unknown field [x]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {regex: 'n[ei].', completion: {field: c.c, regex: {flags: ALL}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: Nirvana, _index: suggesters-a, _id: '0', _score: 3.0}, {text: Nevermind, _index: suggesters-a, _id: '1', _score: 1.0}, {text: nirvana live, _index: suggesters-a, _id: '2', _score: 0.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {regex: n, completion: {field: c, fuzzy: {}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: can not use 'fuzzy' options with 'regex}
      - do: POST /suggesters-a/_search
        body: {query: {term: {c.k: Nirvana}}}
        status: 200
        match: {hits.hits.0._id: '0'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: new york t, completion: {field: sy}}}}
        status: 200
        match: {suggest.s.0.options: [{text: ny times, _index: suggesters-a, _id: '1', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: new y, completion: {field: sy}}}}
        status: 200
        match: {suggest.s.0.options: [{text: ny times, _index: suggesters-a, _id: '1', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: art w, completion: {field: st}}}}
        status: 200
        match: {suggest.s.0.options: [{text: the art of war, _index: suggesters-a, _id: '1', _score: 1.0}]}
      - do: POST /suggesters-a/_search
        body: {suggest: {s: {prefix: inn, completion: {field: o.c}}}}
        status: 200
        match: {suggest.s.0.options.0.text: inner, suggest.s.0.options.0._id: '1'}
  - name: contexts filter and boost completions
    steps:
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: cafe}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tim, _index: suggesters-a, _id: '0', _score: 2.0, contexts: {kind: [cafe]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: [cafe, food]}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tim, _index: suggesters-a, _id: '0', _score: 2.0, contexts: {kind: [cafe, food]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: [cafe, {context: food, boost: 3}]}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tim, _index: suggesters-a, _id: '0', _score: 6.0, contexts: {kind: [cafe, food]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: {context: ca, prefix: true, boost: 2}, tag: [red, blue]}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tim, _index: suggesters-a, _id: '0', _score: 4.0, contexts: {kind: [cafe]}}, {text: tin, _index: suggesters-a, _id: '2', _score: 2.0, contexts: {kind: [car], tag: [blue]}}, {text: time, _index: suggesters-a, _id: '1', _score: 1.0, contexts: {tag: [red]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: [1, true]}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tin, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {kind: ['1', 'true']}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {tag: green}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tin, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {tag: [green]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: Missing mandatory contexts in context query}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: []}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: Missing mandatory contexts in context query}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {z: a}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Unknown context name [z], must be one of [kind, tag]'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: {x: 1}}}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: 'category context must be a string, number or boolean'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {prefix: ti, completion: {field: x, contexts: {kind: {context: cafe, boost: 0}}}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: 'category context must be a string, number or boolean'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: ti, completion: {field: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: Missing mandatory contexts in context query}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: ni, completion: {field: c, contexts: {a: b}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'suggester [c] doesn''t expect any context'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: timm, completion: {field: x, fuzzy: {}, contexts: {kind: {context: cafe, boost: 5}}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: tim, _index: suggesters-a, _id: '0', _score: 16.0, contexts: {kind: [cafe]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: {lat: 52.5, lon: 13.4}}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: berlin, _index: suggesters-a, _id: '0', _score: 1.0, contexts: {loc: [u33d8]}}, {text: bex, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {loc: [u33d8]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: {lat: 52.5, lon: 13.44}}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: berlin, _index: suggesters-a, _id: '0', _score: 1.0, contexts: {loc: [u33d8]}}, {text: bex, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {loc: [u33d8]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: {context: {lat: 52, lon: 13}, precision: 1, boost: 2}}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: berlin, _index: suggesters-a, _id: '0', _score: 2.0, contexts: {loc: [u33d8]}}, {text: bern, _index: suggesters-a, _id: '1', _score: 2.0, contexts: {loc: [u0m6b]}}, {text: bex, _index: suggesters-a, _id: '2', _score: 2.0, contexts: {loc: [u33d8]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: {context: u33d, neighbours: [2]}}}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:19] [geo] context doesn''t support values of type: VALUE_STRING'}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: {lat: 52.5, lon: 13.44, precision: 100km}}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: berlin, _index: suggesters-a, _id: '0', _score: 1.0, contexts: {loc: [u33d8]}}, {text: bex, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {loc: [u33d8]}}]}
      - do: POST /suggesters-a/_search
        body: {_source: false, suggest: {s: {text: be, completion: {field: g, contexts: {loc: u33d8}}}}}
        status: 200
        match: {suggest.s.0.options: [{text: berlin, _index: suggesters-a, _id: '0', _score: 1.0, contexts: {loc: [u33d8]}}, {text: bex, _index: suggesters-a, _id: '2', _score: 1.0, contexts: {loc: [u33d8]}}]}
      - do: PUT /suggesters-a/_doc/9
        body: {x: a}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Contexts are mandatory in context enabled completion field [x]'}
      - do: PUT /suggesters-a/_doc/9
        body: {x: {input: a, contexts: {z: a}}}
        status: 400
        match: {error.root_cause.0.type: mapper_parsing_exception, error.root_cause.0.reason: failed to parse}
      - do: PUT /suggesters-a/_doc/9
        body: {c: {input: a, contexts: {z: a}}}
        status: 400
        match: {error.root_cause.0.type: mapper_parsing_exception, error.root_cause.0.reason: failed to parse}
      - do: PUT /suggesters-a/_doc/9
        body: {x: {input: a, contexts: {kind: {}}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'contexts must be a string, number or boolean or a list of string, number or boolean, but was [START_OBJECT]'}
      - do: PUT /suggesters-a/_doc/9
        body: {x: {input: a, contexts: {kind: [null]}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'context array must have string, number or boolean values, but was [VALUE_NULL]'}
      - do: PUT /suggesters-a/_doc/9
        body: {x: {input: a, contexts: a}}
        status: 400
        match: {error.root_cause.0.type: mapper_parsing_exception, error.root_cause.0.reason: failed to parse}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{name: a}]}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'missing [type] in context mapping'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{type: geo}]}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'missing [name] in context mapping'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{name: a, type: x}]}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'No context type for [x]'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{name: a, type: category, x: 1}]}}}
        status: 400
        match: {error.root_cause.0.type: mapper_parsing_exception, error.root_cause.0.reason: 'Mapping definition for [a] has unsupported parameters:  [x : 1]'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{name: a, type: geo, path: k}]}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'field [k] referenced in context [a] must be mapped to geo_point, found [keyword]'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: [{name: a, type: geo, path: zz}]}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'field [zz] referenced in context [a] is not defined in the mapping'}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: a}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: expected a list or an entry of context mapping}
      - do: PUT /suggesters-a/_mapping
        body: {properties: {y: {type: completion, contexts: {name: a, type: geo}}}}
        status: 200
