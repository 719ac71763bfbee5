about: _validate/query.
indices: [validated]
scenarios:
  - name: a query is described, or found invalid
    steps:
      - do: PUT /validated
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
      - do: POST /validated/_bulk?refresh=true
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
      - do: POST /validated/_validate/query
        status: 200
        match: {valid: true}
      - do: POST /validated/_validate/query
        body: {}
        status: 400
        match:
          error.root_cause.0.type: "action_request_validation_exception"
          error.root_cause.0.reason: "Validation Failed: 1: query cannot be null;"
      - do: POST /validated/_validate/query?explain
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "ApproximateScoreQuery(originalQuery=*:*, approximationQuery=Approximate(*:*))"
      - do: POST /validated/_validate/query?rewrite
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "ApproximateScoreQuery(originalQuery=*:*, approximationQuery=Approximate(*:*))"
      - do: POST /validated/_validate/query?q=t:x&all_shards
        status: 200
        match: {valid: true, explanations.0: {index: validated, shard: 0, valid: true, explanation: 't:x'}}
      - do: POST /validated/_validate/query?q=t:x&all_shards&explain
        status: 200
        match: {valid: true, explanations.0: {index: validated, shard: 0, valid: true, explanation: 't:x'}}
      - do: POST /validated/_validate/query?q=t:quik~1&rewrite
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(t:quick)^0.75'}}
      - do: POST /validated/_validate/query
        body: {query: {x: {}}}
        status: 200
        match: {valid: false}
      - do: POST /validated/_validate/query?explain
        body: {query: {x: {}}}
        status: 200
        match: {valid: false}
        regex: {error: 'ParsingException\[unknown query'}
      - do: POST /validated/_validate/query?explain
        body: {query: {bool: {must: {x: {}}}}}
        status: 200
        match: {valid: false}
        regex: {error: 'ParsingException\[Failed to parse'}
      - do: POST /validated/_validate/query?explain
        body: {match_all: {}}
        status: 200
        match: {valid: false}
        regex: {error: 'ParsingException\[request does not support'}
      - do: POST /validated/_validate/query?explain
        body: {query: {term: {}}}
        status: 200
        match: {valid: false}
        regex: {error: 'ParsingException\[Failed to parse'}
      - do: POST /absent/_validate/query
        status: 404
        match: {error.root_cause.0.type: index_not_found_exception, error.root_cause.0.reason: 'no such index [absent]'}
      - do: POST /absent*/_validate/query?explain
        status: 404
        match: {error.root_cause.0.type: index_not_found_exception, error.root_cause.0.reason: 'no such index [absent*]'}
      - do: POST /validated/_validate/query?explain
        body: {query: {match: {t: {query: quick fox, operator: and, boost: 2}}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(+t:quick +t:fox)^2.0'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {match: {t: {query: quick fox brown, minimum_should_match: 2}}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(t:quick t:fox t:brown)~2'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {match_phrase: {t: quick brown}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: 't:"quick brown"'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {match_phrase: {t: {query: quick fox, slop: 2}}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: 't:"quick fox"~2'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {term: {k: {value: a, boost: 2}}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(ConstantScore(k:a))^2.0'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {terms: {k: [a, b]}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: 'k:(a b)'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {exists: {field: k}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: 'ConstantScore(FieldExistsQuery [field=k])'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {prefix: {t: qu}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: 't:qu*'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {constant_score: {filter: {term: {t: quick}}, boost: 3}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(ConstantScore(t:quick))^3.0'}}
      - do: POST /validated/_validate/query?explain
        body:
          query: {bool: {must: {term: {t: fox}}, filter: {term: {k: a}}, should: {match: {t: brown dog}}, must_not: {term: {t: lazy}}}}
        status: 200
        match:
          valid: true
          explanations.0: {index: validated, valid: true, explanation: '+t:fox -t:lazy (t:brown t:dog) #ConstantScore(k:a)'}
      - do: POST /validated/_validate/query?explain
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "FunctionScoreQuery(t:fox, scored by boost(queryboost(score(t:quick))^0.5))"
      - do: POST /validated/_validate/query?explain
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5, boost: 2}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "(FunctionScoreQuery(t:fox, scored by boost(queryboost(score(t:quick))^0.5)))^2.0"
      - do: POST /validated/_validate/query?explain
        body: {query: {script: {script: 'doc[''i''].value < 3'}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "ScriptQuery(Script{type=inline, lang='painless', idOrCode='doc['i'].value < 3', options={}, params={}})"
      - do: POST /validated/_validate/query?explain
        body: {query: {distance_feature: {field: d, origin: '2024-01-03', pivot: 2d, boost: 2}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "(LongDistanceFeatureQuery(field=,origin=1704326399999,pivotDistance=172800000))^2.0"
      - do: POST /validated/_validate/query?explain
        body: {query: {rank_feature: {field: rn, saturation: {pivot: 5}, boost: 2}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "(FeatureQuery(field=_feature, feature=rn, function=SaturationFunction(pivot=5.0)))^2.0"
      - do: POST /validated/_validate/query?explain
        body: {query: {dis_max: {queries: [{term: {t: quick}}, {term: {k: a}}], tie_breaker: 0.3}}}
        status: 200
        match: {valid: true, explanations.0: {index: validated, valid: true, explanation: '(t:quick | ConstantScore(k:a))~0.3'}}
      - do: POST /validated/_validate/query?explain
        body: {query: {terms_set: {t: {terms: [quick, fox], minimum_should_match_field: i}}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "CoveringQuery(queries=[t:fox, t:quick], minimumNumberMatch=long(i))"
      - do: POST /validated/_validate/query?explain
        body: {query: {terms_set: {t: {terms: [quick, fox], minimum_should_match_script: {source: params.num_terms}}}}}
        status: 200
        match:
          valid: true
          explanations.0:
            index: "validated"
            valid: true
            explanation: "CoveringQuery(queries=[t:fox, t:quick], minimumNumberMatch=script(Script{type=inline, lang='painless', idOrCode='params.num_terms', options={}, params={}}))"
      - do: POST /validated/_validate/query?explain
        body: {query: {term: {n: x}}}
        status: 200
        match: {valid: false}
        regex: {explanations.0.error: 'QueryShardException\[failed to create query'}
