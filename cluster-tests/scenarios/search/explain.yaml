about: _explain, and explain in a search.
indices: [explained]
scenarios:
  - name: an explanation says how a score is computed, or why there is none
    steps:
      - do: PUT /explained
        body:
          mappings:
            properties:
              t: {type: text}
              k: {type: keyword}
              n: {type: long}
              i: {type: integer}
              f: {type: float}
              d: {type: date}
              dn: {type: date_nanos}
              g: {type: geo_point}
              r: {type: rank_feature}
              rn: {type: rank_feature, positive_score_impact: false}
              rs: {type: rank_features}
        status: 200
      - do: POST /explained/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {t: quick brown fox, k: a, n: 1, i: 2, f: 1.5, d: '2024-01-01', dn: '2024-01-01T00:00:00.000000123Z', g: [13, 52],
             r: 10, rn: 3, rs: {x: 2.5}}
          - {index: {_id: '2'}}
          - {t: quick quick dog runs far, k: [c, b], n: [7, 3], i: 1, f: -2.5, d: '2024-01-11', dn: '2024-01-03', g: [[2, 48],
               [12, 50]], r: 50.3, rn: 30, rs: {x: 7, y: 1}}
          - {index: {_id: '3'}}
          - {t: lazy fox, i: 4}
        status: 200
      - do: POST /explained/_explain/1
        body: {query: {match: {t: {query: quick, boost: 2}}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(t:quick in 0) [PerFieldSimilarity], result of:"
          explanation.details.0.description: "score(freq=1.0), computed as boost * idf * tf from:"
          explanation.details.0.details.0.description: "boost"
          explanation.details.0.details.1.description: "idf, computed as log(1 + (N - n + 0.5) / (n + 0.5)) from:"
          explanation.details.0.details.1.details.0.description: "n, number of documents containing term"
          explanation.details.0.details.1.details.1.description: "N, total number of documents with field"
          explanation.details.0.details.2.description: "tf, computed as freq / (freq + k1 * (1 - b + b * dl / avgdl)) from:"
          explanation.details.0.details.2.details.0.description: "freq, occurrences of term within document"
          explanation.details.0.details.2.details.1.description: "k1, term saturation parameter"
          explanation.details.0.details.2.details.2.description: "b, length normalization parameter"
          explanation.details.0.details.2.details.3.description: "dl, length of field"
          explanation.details.0.details.2.details.4.description: "avgdl, average length of field"
        close:
          explanation.value: 0.44550106
          explanation.details.0.value: 0.44550106
          explanation.details.0.details.0.value: 2.0
          explanation.details.0.details.1.value: 0.47000363
          explanation.details.0.details.1.details.0.value: 2
          explanation.details.0.details.1.details.1.value: 3
          explanation.details.0.details.2.value: 0.47393364
          explanation.details.0.details.2.details.0.value: 1.0
          explanation.details.0.details.2.details.1.value: 1.2
          explanation.details.0.details.2.details.2.value: 0.75
          explanation.details.0.details.2.details.3.value: 3.0
          explanation.details.0.details.2.details.4.value: 3.3333333
      - do: POST /explained/_explain/1
        body: {query: {match_phrase: {t: quick brown}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(t:\"quick brown\" in 0) [PerFieldSimilarity], result of:"
          explanation.details.0.description: "score(freq=1.0), computed as boost * idf * tf from:"
          explanation.details.0.details.0.description: "idf, sum of:"
          explanation.details.0.details.0.details.0.description: "idf, computed as log(1 + (N - n + 0.5) / (n + 0.5)) from:"
          explanation.details.0.details.0.details.1.description: "idf, computed as log(1 + (N - n + 0.5) / (n + 0.5)) from:"
          explanation.details.0.details.1.description: "tf, computed as freq / (freq + k1 * (1 - b + b * dl / avgdl)) from:"
          explanation.details.0.details.1.details.0.description: "phraseFreq=1.0"
          explanation.details.0.details.1.details.1.description: "k1, term saturation parameter"
          explanation.details.0.details.1.details.2.description: "b, length normalization parameter"
          explanation.details.0.details.1.details.3.description: "dl, length of field"
          explanation.details.0.details.1.details.4.description: "avgdl, average length of field"
        close:
          explanation.value: 0.68759847
          explanation.details.0.value: 0.68759847
          explanation.details.0.details.0.value: 1.4508328
          explanation.details.0.details.0.details.0.value: 0.47000363
          explanation.details.0.details.0.details.1.value: 0.98082924
          explanation.details.0.details.1.value: 0.47393364
          explanation.details.0.details.1.details.0.value: 1.0
          explanation.details.0.details.1.details.1.value: 1.2
          explanation.details.0.details.1.details.2.value: 0.75
          explanation.details.0.details.1.details.3.value: 3.0
          explanation.details.0.details.1.details.4.value: 3.3333333
      - do: POST /explained/_explain/9
        body: {query: {match_all: {}}}
        status: 404
        match: {matched: false}
      - do: POST /explained/_explain/1
        status: 400
        match:
          error.root_cause.0.type: "action_request_validation_exception"
          error.root_cause.0.reason: "Validation Failed: 1: query is missing;"
      - do: POST /explained/_explain/1
        body: {}
        status: 400
        match:
          error.root_cause.0.type: "action_request_validation_exception"
          error.root_cause.0.reason: "Validation Failed: 1: query is missing;"
      - do: POST /explained/_explain/1
        body: {match_all: {}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'request does not support [match_all]'}
      - do: POST /explained/_explain/1?q=k:a&_source=k
        status: 200
        match:
          matched: true
          get: {_seq_no: 0, _primary_term: 1, found: true, _source: {k: a}}
          explanation.description: "ConstantScore(k:a)"
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1?q=k:a&_source=false
        status: 200
        match: {matched: true, explanation.description: 'ConstantScore(k:a)'}
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1?q=k:a&stored_fields=k
        status: 200
        match: {matched: true, get: {_seq_no: 0, _primary_term: 1, found: true}, explanation.description: 'ConstantScore(k:a)'}
        close: {explanation.value: 1.0}
      - do: POST /absent/_explain/1?q=a
        status: 404
        match: {error.root_cause.0.type: index_not_found_exception, error.root_cause.0.reason: 'no such index [absent]'}
      - do: POST /explained/_explain/1
        body: {query: {match: {t: {query: quick fox, operator: and, boost: 2}}}}
        status: 200
        match:
          matched: true
          explanation.description: "sum of:"
          explanation.details.0.description: "weight(t:quick in 0) [PerFieldSimilarity], result of:"
          explanation.details.1.description: "weight(t:fox in 0) [PerFieldSimilarity], result of:"
        close: {explanation.value: 0.8910021, explanation.details.0.value: 0.44550106, explanation.details.1.value: 0.44550106}
      - do: POST /explained/_explain/1
        body: {query: {match: {t: {query: quick fox brown, minimum_should_match: 2}}}}
        status: 200
        match:
          matched: true
          explanation.description: "sum of:"
          explanation.details.0.description: "weight(t:quick in 0) [PerFieldSimilarity], result of:"
          explanation.details.1.description: "weight(t:fox in 0) [PerFieldSimilarity], result of:"
          explanation.details.2.description: "weight(t:brown in 0) [PerFieldSimilarity], result of:"
        close:
          explanation.value: 0.910349
          explanation.details.0.value: 0.22275053
          explanation.details.1.value: 0.22275053
          explanation.details.2.value: 0.46484798
      - do: POST /explained/_explain/1
        body: {query: {match_phrase: {t: quick brown}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(t:\"quick brown\" in 0) [PerFieldSimilarity], result of:"
          explanation.details.0.description: "score(freq=1.0), computed as boost * idf * tf from:"
        close: {explanation.value: 0.68759847, explanation.details.0.value: 0.68759847}
      - do: POST /explained/_explain/1
        body: {query: {match_phrase: {t: {query: quick fox, slop: 2}}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(t:\"quick fox\"~2 in 0) [PerFieldSimilarity], result of:"
          explanation.details.0.description: "score(freq=0.5), computed as boost * idf * tf from:"
        close: {explanation.value: 0.2919277, explanation.details.0.value: 0.2919277}
      - do: POST /explained/_explain/1
        body: {query: {term: {k: {value: a, boost: 2}}}}
        status: 200
        match: {matched: true, explanation.description: 'ConstantScore(k:a)^2.0'}
        close: {explanation.value: 2.0}
      - do: POST /explained/_explain/1
        body: {query: {terms: {k: [a, b]}}}
        status: 200
        match: {matched: true, explanation.description: 'k:(a b)'}
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1
        body: {query: {exists: {field: k}}}
        status: 200
        match: {matched: true, explanation.description: 'ConstantScore(FieldExistsQuery [field=k])'}
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1
        body: {query: {prefix: {t: qu}}}
        status: 200
        match: {matched: true, explanation.description: 't:qu*'}
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1
        body: {query: {constant_score: {filter: {term: {t: quick}}, boost: 3}}}
        status: 200
        match: {matched: true, explanation.description: 'ConstantScore(t:quick)^3.0'}
        close: {explanation.value: 3.0}
      - do: POST /explained/_explain/1
        body:
          query: {bool: {must: {term: {t: fox}}, filter: {term: {k: a}}, should: {match: {t: brown dog}}, must_not: {term: {t: lazy}}}}
        status: 200
        match:
          matched: true
          explanation.description: "sum of:"
          explanation.details.0.description: "weight(t:fox in 0) [PerFieldSimilarity], result of:"
          explanation.details.1.description: "weight(t:brown in 0) [PerFieldSimilarity], result of:"
          explanation.details.2.description: "match on required clause, product of:"
        close:
          explanation.value: 0.6875985
          explanation.details.0.value: 0.22275053
          explanation.details.1.value: 0.46484798
          explanation.details.2.value: 0.0
      - do: POST /explained/_explain/1
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(FunctionScoreQuery(t:fox, scored by boost(queryboost(score(t:quick))^0.5))), result of:"
          explanation.details.0.description: "product of:"
        close: {explanation.value: 0.11137526482343674, explanation.details.0.value: 0.11137526482343674}
      - do: POST /explained/_explain/1
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5, boost: 2}}}
        status: 200
        match:
          matched: true
          explanation.description: "weight(FunctionScoreQuery(t:fox, scored by boost(queryboost(score(t:quick))^0.5))), product of:"
          explanation.details.0.description: "boost"
          explanation.details.1.description: "product of:"
        close: {explanation.value: 0.22275053, explanation.details.0.value: 2.0, explanation.details.1.value: 0.11137526482343674}
      - do: POST /explained/_explain/1
        body: {query: {script: {script: 'doc[''i''].value < 3'}}}
        status: 200
        match:
          matched: true
          explanation.description: "ScriptQuery(Script{type=inline, lang='painless', idOrCode='doc['i'].value < 3', options={}, params={}})"
        close: {explanation.value: 1.0}
      - do: POST /explained/_explain/1
        body: {query: {distance_feature: {field: d, origin: '2024-01-03', pivot: 2d, boost: 2}}}
        status: 200
        match:
          matched: true
          explanation.description: "Distance score, computed as weight * pivotDistance / (pivotDistance + abs(value - origin)) from:"
          explanation.details.0.description: "weight"
          explanation.details.1.description: "pivotDistance"
          explanation.details.2.description: "origin"
          explanation.details.3.description: "current value"
        close:
          explanation.value: 0.8
          explanation.details.0.value: 2.0
          explanation.details.1.value: 172800000
          explanation.details.2.value: 1704326399999
          explanation.details.3.value: 1704067200000
      - do: POST /explained/_explain/1
        body: {query: {rank_feature: {field: rn, saturation: {pivot: 5}, boost: 2}}}
        status: 200
        match:
          matched: true
          explanation.description: "Saturation function on the _feature field for the rn feature, computed as w * S / (S + k) from:"
          explanation.details.0.description: "w, weight of this function"
          explanation.details.1.description: "k, pivot feature value that would give a score contribution equal to w/2"
          explanation.details.2.description: "S, feature value"
        close:
          explanation.value: 0.12488556
          explanation.details.0.value: 2.0
          explanation.details.1.value: 5.0
          explanation.details.2.value: 0.3330078
      - do: POST /explained/_explain/1
        body: {query: {script_score: {query: {term: {t: quick}}, script: {source: '_score + doc[''i''].value'}, boost: 2}}}
        status: 200
        match:
          matched: true
          explanation.description: "Boosted score, product of:"
          explanation.details.0.description: "boost"
          explanation.details.1.description: "script score function, computed with script:\"Script{type=inline, lang='painless', idOrCode='_score + doc['i'].value', options={}, params={}}\""
        close: {explanation.value: 4.445501, explanation.details.0.value: 2.0, explanation.details.1.value: 2.2227504}
      - do: POST /explained/_explain/1
        body: {query: {script_score: {query: {match_all: {}}, script: {source: 'doc[''i''].value'}, min_score: 5, boost: 2}}}
        status: 200
        match:
          matched: false
          explanation.description: "Score value is too low, expected at least 5.0 but got 4.0"
          explanation.details.0.description: "Boosted score, product of:"
        close: {explanation.value: 0.0, explanation.details.0.value: 4.0}
      - do: POST /explained/_explain/1
        body:
          query:
            script_score:
              query: {match_all: {}}
              script: {source: if (explanation != null) explanation.set('mine'); return _score}
              _name: "q"
        status: 200
        match: {matched: true, explanation.description: mine, explanation.details.0.description: '*:*'}
        close: {explanation.value: 1.0, explanation.details.0.value: 1.0}
      - do: POST /explained/_explain/1
        body:
          query:
            function_score: {field_value_factor: {field: n, missing: 2, factor: 1.2, modifier: log1p}, boost_mode: avg, min_score: 0.7}
        status: 200
        match:
          matched: false
          explanation.description: "Score value is too low, expected at least 0.7 but got 0.67121136"
          explanation.details.0.description: "avg of"
          explanation.details.0.details.0.description: "*:*"
          explanation.details.0.details.1.description: "min of:"
          explanation.details.0.details.1.details.0.description: "field value function: log1p(doc['n'].value?:2.0 * factor=1.2)"
          explanation.details.0.details.1.details.1.description: "maxBoost"
        close:
          explanation.value: 0.0
          explanation.details.0.value: 0.67121136
          explanation.details.0.details.0.value: 1.0
          explanation.details.0.details.1.value: 0.3424227
          explanation.details.0.details.1.details.0.value: 0.3424227
          explanation.details.0.details.1.details.1.value: 3.4028235e+38
      - do: POST /explained/_explain/1
        body:
          query:
            function_score:
              functions:
                - {filter: {term: {t: quick}}, weight: 2}
                - {filter: {term: {t: brown}}, field_value_factor: {field: i}, weight: 3, _name: nm}
              score_mode: "avg"
              boost_mode: "max"
              max_boost: 9
        status: 200
        match:
          matched: true
          explanation.description: "max of:"
          explanation.details.0.description: "*:*"
          explanation.details.1.description: "min of:"
          explanation.details.1.details.0.description: "function score, score mode [avg]"
          explanation.details.1.details.0.details.0.description: "function score, product of:"
          explanation.details.1.details.0.details.1.description: "function score, product of:"
          explanation.details.1.details.1.description: "maxBoost"
        close:
          explanation.value: 1.6
          explanation.details.0.value: 1.0
          explanation.details.1.value: 1.6
          explanation.details.1.details.0.value: 1.6
          explanation.details.1.details.0.details.0.value: 2.0
          explanation.details.1.details.0.details.1.value: 6.0
          explanation.details.1.details.1.value: 9.0
      - do: POST /explained/_explain/1
        body: {query: {function_score: {functions: [{filter: {term: {t: {value: quick, _name: fq}}}, weight: 2}], boost_mode: min}}}
        status: 200
        match:
          matched: true
          explanation.description: "min of"
          explanation.details.0.description: "*:*"
          explanation.details.1.description: "min of:"
          explanation.details.1.details.0.description: "function score, score mode [multiply]"
          explanation.details.1.details.0.details.0.description: "function score, product of:"
          explanation.details.1.details.1.description: "maxBoost"
        close:
          explanation.value: 1.0
          explanation.details.0.value: 1.0
          explanation.details.1.value: 2.0
          explanation.details.1.details.0.value: 2.0
          explanation.details.1.details.0.details.0.value: 2.0
          explanation.details.1.details.1.value: 3.4028235e+38
      - do: POST /explained/_explain/1
        body: {query: {function_score: {gauss: {n: {origin: 4, scale: 2, offset: 1}, multi_value_mode: avg}}}}
        status: 200
        match:
          matched: true
          explanation.description: "function score, product of:"
          explanation.details.0.description: "*:*"
          explanation.details.1.description: "min of:"
          explanation.details.1.details.0.description: "Function for field n:"
          explanation.details.1.details.0.details.0.description: "exp(-0.5*pow(AVG[Math.max(Math.abs(1.0(=doc value) - 4.0(=origin))) - 1.0(=offset), 0)],2.0)/2.8853900817779268)"
          explanation.details.1.details.1.description: "maxBoost"
        close:
          explanation.value: 0.5
          explanation.details.0.value: 1.0
          explanation.details.1.value: 0.5
          explanation.details.1.details.0.value: 0.5
          explanation.details.1.details.0.details.0.value: 0.5
          explanation.details.1.details.1.value: 3.4028235e+38
      - do: POST /explained/_explain/3
        body: {query: {match: {t: {query: quick fox, operator: and, boost: 2}}}}
        status: 200
        match:
          matched: false
          explanation.description: "Failure to meet condition(s) of required/prohibited clause(s)"
          explanation.details.0.description: "no match on required clause (t:quick)"
          explanation.details.1.description: "weight(t:fox in 2) [PerFieldSimilarity], result of:"
        close: {explanation.value: 0.0, explanation.details.0.value: 0.0, explanation.details.1.value: 0.51087344}
      - do: POST /explained/_explain/3
        body: {query: {match: {t: {query: quick fox brown, minimum_should_match: 2}}}}
        status: 200
        match:
          matched: false
          explanation.description: "Failure to match minimum number of optional clauses: 2"
          explanation.details.0.description: "weight(t:fox in 2) [PerFieldSimilarity], result of:"
        close: {explanation.value: 0.0, explanation.details.0.value: 0.25543672}
      - do: POST /explained/_explain/3
        body:
          query: {bool: {must: {term: {t: fox}}, filter: {term: {k: a}}, should: {match: {t: brown dog}}, must_not: {term: {t: lazy}}}}
        status: 200
        match:
          matched: false
          explanation.description: "Failure to meet condition(s) of required/prohibited clause(s)"
          explanation.details.0.description: "weight(t:fox in 2) [PerFieldSimilarity], result of:"
          explanation.details.1.description: "match on prohibited clause (t:lazy)"
          explanation.details.2.description: "no match on required clause (k:a)"
        close:
          explanation.value: 0.0
          explanation.details.0.value: 0.25543672
          explanation.details.1.value: 0.0
          explanation.details.2.value: 0.0
      - do: POST /explained/_search
        body: {query: {dis_max: {queries: [{term: {t: quick}}, {term: {k: a}}], tie_breaker: 0.3}}, explain: true}
        status: 200
        length: {hits.hits: 2}
        match:
          hits.hits.0._id: "1"
          hits.hits.0._explanation.description: "max plus 0.3 times others of:"
          hits.hits.1._id: "2"
          hits.hits.1._explanation.description: "max plus 0.3 times others of:"
        close: {hits.hits.0._explanation.value: 1.0668252, hits.hits.1._explanation.value: 0.25753623}
      - do: POST /explained/_search
        body: {query: {terms_set: {t: {terms: [quick, fox], minimum_should_match_field: i}}}, explain: true}
        status: 200
        length: {hits.hits: 2}
        match:
          hits.hits.0._id: "1"
          hits.hits.0._explanation.description: "2 matches for 2 required matches, sum of:"
          hits.hits.1._id: "2"
          hits.hits.1._explanation.description: "1 matches for 1 required matches, sum of:"
        close: {hits.hits.0._explanation.value: 0.44550106, hits.hits.1._explanation.value: 0.25753623}
      - do: POST /explained/_search
        body: {query: {terms_set: {t: {terms: [quick, fox], minimum_should_match_script: {source: params.num_terms}}}}, explain: true}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1', hits.hits.0._explanation.description: '2 matches for 2 required matches, sum of:'}
        close: {hits.hits.0._explanation.value: 0.44550106}
