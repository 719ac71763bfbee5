about: The nested objects that made a document match.

indices: [innerhits-a]

scenarios:
  - name: inner hits take the options of a search on each level, within their limits
    steps:
      - do: PUT /innerhits-a
        body:
          mappings:
            properties:
              a: {type: nested, properties: {x: {type: long, store: true}, t: {type: text}, b: {type: nested, properties: {y: {type: keyword}}}}}
        status: 200
      - do: PUT /innerhits-a/_doc/1?refresh&routing=r
        body: {top: 1, a: [{x: 1, t: u v, b: [{y: p}, {y: q}]}, {x: 2, t: v, b: {y: q}}]}
        status: 201
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query:
            nested:
              path: a
              boost: 2
              score_mode: none
              query: {match: {a.t: {query: v, _name: in}}}
              inner_hits: {version: true, _source: [a.x], fields: [a.t, top, a.b.y], stored_fields: [a.x], highlight: {fields: {a.t: {}}}}
        status: 200
        match:
          hits.total: {value: 1, relation: eq}
          hits.max_score: 0.0
          hits.hits.0._id: '1'
          hits.hits.0._score: 0.0
          hits.hits.0._routing: r
          hits.hits.0.inner_hits.a.hits.total: {value: 2, relation: eq}
          hits.hits.0.inner_hits.a.hits.hits.0._id: '1'
          hits.hits.0.inner_hits.a.hits.hits.0._nested: {field: a, offset: 1}
          hits.hits.0.inner_hits.a.hits.hits.0._version: 1
          hits.hits.0.inner_hits.a.hits.hits.0._source: {x: 2}
          hits.hits.0.inner_hits.a.hits.hits.0.fields: {a.t: [v], a.x: [2], a.b.y: [q]}
          hits.hits.0.inner_hits.a.hits.hits.0.highlight: {a.t: [<em>v</em>]}
          hits.hits.0.inner_hits.a.hits.hits.0.matched_queries: [in]
          hits.hits.0.inner_hits.a.hits.hits.1._id: '1'
          hits.hits.0.inner_hits.a.hits.hits.1._nested: {field: a, offset: 0}
          hits.hits.0.inner_hits.a.hits.hits.1._version: 1
          hits.hits.0.inner_hits.a.hits.hits.1._source: {x: 1}
          hits.hits.0.inner_hits.a.hits.hits.1.fields: {a.t: [u v], a.x: [1], a.b.y: [p, q]}
          hits.hits.0.inner_hits.a.hits.hits.1.highlight: {a.t: [u <em>v</em>]}
          hits.hits.0.inner_hits.a.hits.hits.1.matched_queries: [in]
        close:
          hits.hits.0.inner_hits.a.hits.max_score: 0.09595872
          hits.hits.0.inner_hits.a.hits.hits.0._score: 0.09595872
          hits.hits.0.inner_hits.a.hits.hits.1._score: 0.07292863
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query:
            nested:
              path: a
              query: {nested: {path: a.b, query: {term: {a.b.y: q}}, inner_hits: {}}}
              inner_hits: {size: 1, sort: [{a.x: desc}], _source: top}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: innerhits-a
                _id: '1'
                _score: 1.0
                _routing: r
                inner_hits:
                  a:
                    hits:
                      total: {value: 2, relation: eq}
                      max_score: null
                      hits:
                        - _index: innerhits-a
                          _id: '1'
                          _nested: {field: a, offset: 1}
                          _score: null
                          _source: {}
                          sort: [2]
                          inner_hits:
                            a.b:
                              hits:
                                total: {value: 1, relation: eq}
                                max_score: 1.0
                                hits:
                                  - _index: innerhits-a
                                    _id: '1'
                                    _nested: {field: a, offset: 1, _nested: {field: b, offset: 0}}
                                    _score: 1.0
                                    _source: {y: q}
      - do: POST /innerhits-a/_search
        body: {_source: false, query: {nested: {path: a, query: {nested: {path: a.b, query: {term: {a.b.y: q}}, inner_hits: {from: 1}}}}}}
        status: 200
        match: {hits: {total: {value: 1, relation: eq}, max_score: 1.0, hits: [{_index: innerhits-a, _id: '1', _score: 1.0, _routing: r}]}}
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query:
            nested:
              path: a.b
              query: {match_all: {_name: all}}
              inner_hits: {from: 2, stored_fields: _none_, docvalue_fields: [a.b.y], explain: true}
          explain: true
        status: 200
        match:
          hits.total: {value: 1, relation: eq}
          hits.max_score: 1.0
          hits.hits.0._id: '1'
          hits.hits.0._score: 1.0
          hits.hits.0._routing: r
          hits.hits.0.matched_queries: [all]
          hits.hits.0.inner_hits.a\.b.hits.total: {value: 3, relation: eq}
          hits.hits.0.inner_hits.a\.b.hits.max_score: 1.0
          hits.hits.0.inner_hits.a\.b.hits.hits.0._id: '1'
          hits.hits.0.inner_hits.a\.b.hits.hits.0._nested: {field: a, offset: 1, _nested: {field: b, offset: 0}}
          hits.hits.0.inner_hits.a\.b.hits.hits.0._score: 1.0
          hits.hits.0.inner_hits.a\.b.hits.hits.0.fields: {a.b.y: [q]}
          hits.hits.0.inner_hits.a\.b.hits.hits.0.matched_queries: [all]
        close: {hits.hits.0._explanation.value: 1.0, hits.hits.0.inner_hits.a\.b.hits.hits.0._explanation.value: 1.0}
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query: {bool: {must_not: {nested: {path: a, query: {term: {a.x: 9}}, inner_hits: {}}}}}
          post_filter: {nested: {path: a, query: {match_all: {}}, inner_hits: {name: p, size: 0}}}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 0.0
            hits:
              - _index: innerhits-a
                _id: '1'
                _score: 0.0
                _routing: r
                inner_hits: {p: {hits: {total: {value: 2, relation: eq}, max_score: null, hits: []}}}
      - do: POST /innerhits-a/_search
        body:
          query:
            bool: {must: [{nested: {path: a, query: {match_all: {}}, inner_hits: {}}}, {nested: {path: a, query: {match_all: {}}, inner_hits: {}}}]}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: '[inner_hits] already contains an entry for key [a]'}
      - do: POST /innerhits-a/_search
        body: {query: {nested: {path: a, query: {match_all: {}}, inner_hits: {size: 101}}}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: 'Inner result window is too large, the inner hit definition''s [null]''s from + size must be less than or equal to: [100] but was [101]. This limit can be set by changing the [index.max_inner_result_window] index level setting.'
      - do: POST /innerhits-a/_search
        body: {query: {nested: {path: a, query: {match_all: {}}, inner_hits: {size: -1}}}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:78] [inner_hits] failed to parse field [size]'
          error.caused_by.reason: illegal size value, at least 0 or higher
      - do: POST /innerhits-a/_search
        body: {query: {nested: {path: a, query: {match_all: {}}, inner_hits: {zz: 1}}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:71] [inner_hits] unknown field [zz]'}
      - do: POST /innerhits-a/_search
        body: {query: {nested: {path: z, ignore_unmapped: true, query: {match_all: {}}, inner_hits: {}}}}
        status: 200
        match: {hits: {total: {value: 0, relation: eq}, max_score: null, hits: []}}
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query:
            nested: {path: a, query: {match_all: {}}, inner_hits: {size: 1, sort: [_score], script_fields: {s: {script: 'doc[''a.x''].value'}}}}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: innerhits-a
                _id: '1'
                _score: 1.0
                _routing: r
                inner_hits:
                  a:
                    hits:
                      total: {value: 2, relation: eq}
                      max_score: 1.0
                      hits: [{_index: innerhits-a, _id: '1', _nested: {field: a, offset: 0}, _score: 1.0, fields: {s: [1]}}]
      - do: POST /innerhits-a/_search
        body: {stored_fields: _none_, query: {nested: {path: a, query: {match_all: {}}, inner_hits: {size: 1}}}}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: innerhits-a
                _score: 1.0
                inner_hits:
                  a:
                    hits:
                      total: {value: 2, relation: eq}
                      max_score: 1.0
                      hits: [{_index: innerhits-a, _nested: {field: a, offset: 0}, _score: 1.0, _source: {b: [{y: p}, {y: q}], t: u v, x: 1}}]
      - do: POST /innerhits-a/_search
        body:
          size: 0
          query: {nested: {_name: nm, path: a, query: {match_all: {}}, inner_hits: {size: 0}}}
          aggs:
            t: {top_hits: {_source: false, explain: true}}
            n: {nested: {path: a}, aggs: {t: {top_hits: {size: 1, version: true, _source: false, docvalue_fields: [a.x]}}}}
        status: 200
        match:
          aggregations.t.hits.total: {value: 1, relation: eq}
          aggregations.t.hits.max_score: 1.0
          aggregations.t.hits.hits.0._id: '1'
          aggregations.t.hits.hits.0._score: 1.0
          aggregations.t.hits.hits.0._routing: r
          aggregations.t.hits.hits.0.matched_queries: [nm]
          aggregations.t.hits.hits.0.inner_hits: {a: {hits: {total: {value: 2, relation: eq}, max_score: null, hits: []}}}
          aggregations.n:
            doc_count: 2
            t:
              hits:
                total: {value: 2, relation: eq}
                max_score: 1.0
                hits:
                  - _index: innerhits-a
                    _id: '1'
                    _nested: {field: a, offset: 0}
                    _version: 1
                    _score: 1.0
                    fields: {a.x: [1]}
                    inner_hits: {a: {hits: {total: {value: 0, relation: eq}, max_score: null, hits: []}}}
        close: {aggregations.t.hits.hits.0._explanation.value: 1.0}
      - do: POST /innerhits-a/_search
        body:
          _source: false
          query:
            nested:
              path: a
              query: {match_all: {}}
              inner_hits: {sort: {_doc: desc}, track_scores: true, _source: false, docvalue_fields: [_seq_no]}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: innerhits-a
                _id: '1'
                _score: 1.0
                _routing: r
                inner_hits:
                  a:
                    hits:
                      total: {value: 2, relation: eq}
                      max_score: 1.0
                      hits:
                        - {_index: innerhits-a, _id: '1', _nested: {field: a, offset: 1}, _score: null, fields: {_seq_no: [0]}, sort: [4]}
                        - {_index: innerhits-a, _id: '1', _nested: {field: a, offset: 0}, _score: null, fields: {_seq_no: [0]}, sort: [2]}
