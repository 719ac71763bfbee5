about: The three highlighters with their queries, options, field types and limits.

indices: [highlight-a]

before:
  - do: PUT /highlight-a
    body: {settings: {number_of_replicas: 0, highlight.max_analyzed_offset: 200}, mappings: {properties: {t: {type: text, copy_to: [all, kept], fields: {v: {type: text, term_vector: with_positions_offsets}, e: {type: text, term_vector: with_positions_offsets, analyzer: english}, m: {type: match_only_text}}}, all: {type: text}, kept: {type: text, store: true}, k: {type: keyword, normalizer: lowercase, ignore_above: 10}, n: {type: long}, s: {type: search_as_you_type}, w: {type: wildcard}, al: {type: alias, path: t}, long: {type: text, fields: {o: {type: text, index_options: offsets}}}, o: {type: nested, properties: {x: {type: text}, v: {type: text, term_vector: with_positions_offsets}}}}}}
    status: 200
  - do: PUT /highlight-a/_doc/1?refresh=true
    body: {t: [The quick brown fox jumps. A <b>é/'</b> & quick dog., ' Foxes are brown '], k: [Ab. Cd, x, much too long for it], n: 5, s: one two three four five, w: fox, o: [{x: red fox, v: red fox}, {x: old fox, v: old fox}]}
    status: 201
  - do: PUT /highlight-a/_doc/2?refresh=true
    body: {long: hen yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard yard hen}
    status: 201

scenarios:
  - name: each highlighter marks what a query matches
    steps:
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & <em>quick</em> dog., Foxes are <em>brown</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & <em>quick</em> dog., ' Foxes are <em>brown</em> ']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & <em>quick</em> dog., ' Foxes are <em>brown</em> ']}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: quick brown}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: {query: fox quick, slop: 3}}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: {query: fox quick, slop: 3}}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.v: {query: fox quick, slop: 3}}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {match_phrase_prefix: {t.v: quick br}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase_prefix: {t.v: quick br}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase_prefix: {t.v: quick br}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick brown</em> fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {terms: {t.v: [dog, fox]}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {terms: {t.v: [dog, fox]}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {terms: {t.v: [dog, fox]}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {range: {t.v: {gte: f, lt: g}}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., <em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {range: {t.v: {gte: f, lt: g}}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., ' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {range: {t.v: {gte: f, lt: g}}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., ' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {regexp: {t.v: fo.*}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., <em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {regexp: {t.v: fo.*}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., ' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {regexp: {t.v: fo.*}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., ' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {fuzzy: {t.v: dig}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {fuzzy: {t.v: dig}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {fuzzy: {t.v: dig}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {span_near: {clauses: [{span_term: {t.v: quick}}, {span_term: {t.v: fox}}], slop: 1}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {span_near: {clauses: [{span_term: {t.v: quick}}, {span_term: {t.v: fox}}], slop: 1}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {span_near: {clauses: [{span_term: {t.v: quick}}, {span_term: {t.v: fox}}], slop: 1}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {intervals: {t.v: {match: {query: quick fox, max_gaps: 1}}}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {intervals: {t.v: {match: {query: quick fox, max_gaps: 1}}}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown <em>fox</em> jumps. A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {intervals: {t.v: {match: {query: quick fox, max_gaps: 1}}}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {bool: {filter: {match: {t.v: dog}}, must_not: {match_phrase: {t.v: fox quick}}}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {bool: {filter: {match: {t.v: dog}}, must_not: {match_phrase: {t.v: fox quick}}}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {bool: {filter: {match: {t.v: dog}}, must_not: {match_phrase: {t.v: fox quick}}}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {boosting: {positive: {match: {t.v: dog}}, negative: {match: {t.v: fox}}, negative_boost: 0.5}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {boosting: {positive: {match: {t.v: dog}}, negative: {match: {t.v: fox}}, negative_boost: 0.5}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {boosting: {positive: {match: {t.v: dog}}, negative: {match: {t.v: fox}}, negative_boost: 0.5}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {function_score: {query: {match: {t.v: dog}}, functions: [{filter: {match: {t.v: fox}}, weight: 2}]}}, highlight: {fields: {t.v: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {function_score: {query: {match: {t.v: dog}}, functions: [{filter: {match: {t.v: fox}}, weight: 2}]}}, highlight: {fields: {t.v: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {function_score: {query: {match: {t.v: dog}}, functions: [{filter: {match: {t.v: fox}}, weight: 2}]}}, highlight: {fields: {t.v: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick <em>dog</em>.]}}
  - name: options shape the fragments
    steps:
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog fox brown}}, highlight: {fields: {t.v: {}}, type: unified, encoder: html, tags_schema: styled, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick <em class="hlt1">brown</em> <em class="hlt1">fox</em> jumps. A &lt;b&gt;é&#x2F;&#x27;&lt;&#x2F;b&gt; &amp; quick <em class="hlt1">dog</em>., Foxes are <em class="hlt1">brown</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog fox brown}}, highlight: {fields: {t.v: {}}, type: plain, encoder: html, tags_schema: styled, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick <em class="hlt1">brown</em> <em class="hlt1">fox</em> jumps. A &lt;b&gt;é&#x2F;&#x27;&lt;&#x2F;b&gt; &amp; quick <em class="hlt1">dog</em>., ' Foxes are <em class="hlt1">brown</em> ']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog fox brown}}, highlight: {fields: {t.v: {}}, type: fvh, encoder: html, tags_schema: styled, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick <em class="hlt3">brown</em> <em class="hlt2">fox</em> jumps. A &lt;b&gt;é&#x2F;&#x27;&lt;&#x2F;b&gt; &amp; quick <em class="hlt1">dog</em>., ' Foxes are <em class="hlt3">brown</em> ']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog quick brown}}, highlight: {fields: {t.v: {}}, type: unified, fragment_size: 20, order: score, number_of_fragments: 2}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps, <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog quick brown}}, highlight: {fields: {t.v: {}}, type: plain, fragment_size: 20, order: score, number_of_fragments: 2}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox, ' jumps. A <b>é/''</b> & <em>quick</em> <em>dog</em>.']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: dog quick brown}}, highlight: {fields: {t.v: {}}, type: fvh, fragment_size: 20, order: score, number_of_fragments: 2}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> <em>brown</em> fox jumps, <b>é/'</b> & <em>quick</em> <em>dog</em>.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: unified, no_match_size: 12}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: plain, no_match_size: 12}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: fvh, no_match_size: 12}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: unified, no_match_size: 120}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: plain, no_match_size: 120}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown fox jumps. A <b>é/'</b> & quick dog]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: fvh, no_match_size: 120}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: unified, no_match_size: 12, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: plain, no_match_size: 12, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: fvh, no_match_size: 12, number_of_fragments: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: unified, highlight_query: {match: {t.v: dog}}, pre_tags: ['['], post_tags: [']'], boundary_scanner: word, fragment_size: 18}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: ['[dog]']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: plain, highlight_query: {match: {t.v: dog}}, pre_tags: ['['], post_tags: [']'], boundary_scanner: word, fragment_size: 18}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: ['/''</b> & quick [dog].']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {n: '5'}}, highlight: {fields: {t.v: {}}, type: fvh, highlight_query: {match: {t.v: dog}}, pre_tags: ['['], post_tags: [']'], boundary_scanner: word, fragment_size: 18}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: ['& quick [dog].']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: unified, fragment_size: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown fox jumps., A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: plain, fragment_size: 0}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [' <em>quick</em>', '> & <em>quick</em>']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: fvh, fragment_size: 0}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: fragCharSize(0) is too small. It must be 18 or higher.}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, fragment_size: -1, number_of_fragments: -1}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown fox jumps. A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: plain, fragmenter: simple, fragment_size: 20}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown fox, '> & <em>quick</em> dog.']}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: fox dog}}, highlight: {fields: {t.v: {fragment_offset: 2}}, type: fvh, fragment_size: 8, phrase_limit: 1, boundary_chars: ., boundary_max_scan: 9}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [n <em>fox</em> jumps]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: unified, max_analyzer_offset: 6}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown fox jumps. A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: plain, max_analyzer_offset: 6}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {match: {t.v: quick}}, highlight: {fields: {t.v: {}}, type: fvh, max_analyzer_offset: 6}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The <em>quick</em> brown fox jumps. A <b>é/'</b> & <em>quick</em> dog.]}}
      - do: POST /highlight-a/_search
        body: {query: {bool: {should: [{match: {t.e: fox}}, {match: {t.v: dog}}]}}, highlight: {fields: {t.v: {matched_fields: [t.e]}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick <em>dog</em>., <em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {bool: {should: [{match: {t.e: fox}}, {match: {t.v: dog}}]}}, highlight: {fields: {t.v: {matched_fields: [t.e]}}, type: fvh}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [The quick brown <em>fox</em> jumps. A <b>é/'</b> & quick dog., ' <em>Foxes</em> are brown ']}}
  - name: fields of every string type are highlighted
    steps:
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {'*': {}}, type: unified, require_field_match: false}}
        status: 200
        match: {hits.hits.0.highlight: {t.m: [<em>Foxes</em> are brown], t: [<em>Foxes</em> are brown], al: [<em>Foxes</em> are brown], kept: [<em>Foxes</em> are brown], t.v: [<em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {nested: {path: o, query: {multi_match: {query: fox, fields: [o.*]}}}}, highlight: {fields: {o.*: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {o.x: [red <em>fox</em>, old <em>fox</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {'*': {}}, type: plain, require_field_match: false}}
        status: 200
        match: {hits.hits.0.highlight: {t.m: [' <em>Foxes</em> are brown '], t: [' <em>Foxes</em> are brown '], al: [' <em>Foxes</em> are brown '], kept: [' <em>Foxes</em> are brown '], t.v: [' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {nested: {path: o, query: {multi_match: {query: fox, fields: [o.*]}}}}, highlight: {fields: {o.*: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {o.v: [red <em>fox</em>, old <em>fox</em>], o.x: [red <em>fox</em>, old <em>fox</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {'*': {}}, type: fvh, require_field_match: false}}
        status: 200
        match: {hits.hits.0.highlight: {t.v: [' <em>Foxes</em> are brown ']}}
      - do: POST /highlight-a/_search
        body: {query: {nested: {path: o, query: {multi_match: {query: fox, fields: [o.*]}}}}, highlight: {fields: {o.*: {}}, type: fvh}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {bool: {should: [{match: {n: '5'}}, {match: {k: ab. cd}}, {match: {w: fox}}, {prefix: {k: much}}, {ids: {values: ['1']}}]}}, highlight: {fields: [{n: {}}, {k: {}}, {w: {}}, {none: {}}], type: unified, no_match_size: 3}}
        status: 200
        match: {hits.hits.0.highlight: {w: [<em>fox</em>], k: [<em>ab. cd</em>], n: ['5']}}
      - do: POST /highlight-a/_search
        body: {query: {terms: {k: [x, y]}}, highlight: {fields: {k: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {k: [<em>x</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.m: quick brown}}, highlight: {fields: {t.m: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {t.m: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & <em>quick</em> dog., Foxes are <em>brown</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {multi_match: {query: two three fo, type: bool_prefix, fields: [s, s._2gram, s._3gram]}}, highlight: {fields: {s: {}, s._2gram: {}, s._3gram: {}, s._index_prefix: {}}, type: unified}}
        status: 200
        match: {hits.hits.0.highlight: {s: [one <em>two</em> <em>three</em> four five], s._2gram: [one <em>two three</em> four five], s._index_prefix: [one <em>two three four five</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {s: two three}}, highlight: {fields: {s*: {}}, type: unified}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {bool: {should: [{match: {n: '5'}}, {match: {k: ab. cd}}, {match: {w: fox}}, {prefix: {k: much}}, {ids: {values: ['1']}}]}}, highlight: {fields: [{n: {}}, {k: {}}, {w: {}}, {none: {}}], type: plain, no_match_size: 3}}
        status: 200
        match: {hits.hits.0.highlight: {w: [<em>fox</em>], k: [<em>ab. cd</em>], n: ['5']}}
      - do: POST /highlight-a/_search
        body: {query: {terms: {k: [x, y]}}, highlight: {fields: {k: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {k: [<em>x</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {t.m: quick brown}}, highlight: {fields: {t.m: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {t.m: [The <em>quick</em> <em>brown</em> fox jumps. A <b>é/'</b> & <em>quick</em> dog., ' Foxes are <em>brown</em> ']}}
      - do: POST /highlight-a/_search
        body: {query: {multi_match: {query: two three fo, type: bool_prefix, fields: [s, s._2gram, s._3gram]}}, highlight: {fields: {s: {}, s._2gram: {}, s._3gram: {}, s._index_prefix: {}}, type: plain}}
        status: 200
        match: {hits.hits.0.highlight: {s: [one <em>two</em> <em>three</em> four five], s._2gram: [one <em>two three</em> four five], s._index_prefix: [one <em>two three four five</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match_phrase: {s: two three}}, highlight: {fields: {s*: {}}, type: plain}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {match: {all: foxes}}, highlight: {fields: {all: {}}}}
        status: 200
        match: {hits.hits.0._id: '1'}
        absent: [hits.hits.0.highlight]
      - do: POST /highlight-a/_search
        body: {query: {match: {al: foxes}}, highlight: {fields: {al: {}}}}
        status: 200
        match: {hits.hits.0.highlight: {al: [<em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {nested: {path: o, query: {match: {o.v: old}}, inner_hits: {highlight: {type: unified, fields: {o.v: {}}}}}}}
        status: 200
        match: {hits.hits.0.inner_hits.o.hits.hits.0.highlight: {o.v: [<em>old</em> fox]}}
      - do: POST /highlight-a/_search
        body: {query: {nested: {path: o, query: {match: {o.v: old}}, inner_hits: {highlight: {type: fvh, fields: {o.v: {}}}}}}}
        status: 200
        match: {hits.hits.0.inner_hits.o.hits.hits.0.highlight: {o.v: [<em>old</em> fox]}}
  - name: long texts need offsets or a limit
    steps:
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: unified}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'The length of [long] field of [0] doc of [highlight-a] index has exceeded [200] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors is recommended!'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long.o: hen}}, highlight: {fields: {long.o: {}}, type: unified, fragment_size: 10}}
        status: 200
        match: {hits.hits.0.highlight: {long.o: [<em>hen</em> yard yard, yard yard <em>hen</em>]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: unified, max_analyzer_offset: 20, fragment_size: 10}}
        status: 200
        match: {hits.hits.0.highlight: {long: [<em>hen</em> yard yard]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: unified, max_analyzer_offset: 220, fragment_size: 10}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'max_analyzer_offset has exceeded [200] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors is recommended!'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: unified, max_analyzer_offset: 0, fragment_size: 10}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'the value [0] of max_analyzer_offset is invalid'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: plain}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'The length of [long] field of [2] doc of [highlight-a] index has exceeded [200] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors, and highlighting with unified or fvh highlighter is recommended!'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long.o: hen}}, highlight: {fields: {long.o: {}}, type: plain, fragment_size: 10}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'The length of [long.o] field of [2] doc of [highlight-a] index has exceeded [200] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors, and highlighting with unified or fvh highlighter is recommended!'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: plain, max_analyzer_offset: 20, fragment_size: 10}}
        status: 200
        match: {hits.hits.0.highlight: {long: [<em>hen</em> yard]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: plain, max_analyzer_offset: 220, fragment_size: 10}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'max_analyzer_offset has exceeded [200] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors is recommended!'}
      - do: POST /highlight-a/_search
        body: {query: {match: {long: hen}}, highlight: {fields: {long: {}}, type: plain, max_analyzer_offset: 0, fragment_size: 10}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'the value [0] of max_analyzer_offset is invalid'}
  - name: invalid options are refused
    steps:
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, type: x}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'unknown highlighter type [x] for the field [t]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, type: fvh}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'the field [t] should be indexed with term vector with position offsets to be used with fast vector highlighter'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, x: 1}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:65] [highlight] unknown field [x]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, pre_tags: [a]}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: pre_tags are set but post_tags are not set}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, post_tags: [a]}}
        status: 200
        match: {hits.hits.0.highlight: {t: [<em>Foxesa are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, pre_tags: a, post_tags: b}}
        status: 200
        match: {hits.hits.0.highlight: {t: [aFoxesb are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, tags_schema: x}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:79] [highlight] failed to parse field [tags_schema]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, encoder: x, order: x, options: {a: 1}, force_source: true, highlight_filter: true}}
        status: 200
        match: {hits.hits.0.highlight: {t: [<em>Foxes</em> are brown]}}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, boundary_scanner: x}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:84] [highlight] failed to parse field [boundary_scanner]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, boundary_scanner: chars}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Invalid boundary scanner type: chars'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, type: plain, fragmenter: x}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'unknown fragmenter option [x] for the field [t]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, fragment_size: x}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:81] [highlight] failed to parse field [fragment_size]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, fragment_size: [1]}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:81] [highlight] fragment_size doesn''t support values of type: START_ARRAY'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {}}, highlight_query: {x: {}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'unknown query [x]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:62] [highlight_field] unknown field [x]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {encoder: html}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:62] [highlight_field] unknown field [encoder]'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: {pre_tags: [a]}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: pre_tags are set but post_tags are not set}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: [t]}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:57] [fields] can be a single object with any number of fields or an array where each entry is an object with a single field'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: {t: 1}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:61] [highlight_field] Expected START_OBJECT but was: VALUE_NUMBER'}
      - do: POST /highlight-a/_search
        body: {query: {match: {t: foxes}}, highlight: {fields: [{t: {}, k: {}}]}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:65] [fields] can be a single object with any number of fields or an array where each entry is an object with a single field'}
