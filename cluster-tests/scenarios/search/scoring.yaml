about: function_score, boosting, distance_feature and rank_feature.
indices: [scoring]
scenarios:
  - name: scores are computed from the values of fields
    steps:
      - do: PUT /scoring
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
      - do: POST /scoring/_bulk?refresh=true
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
      - do: POST /scoring/_search
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.25543672, hits.hits.1._score: 0.111375265}
      - do: POST /scoring/_search
        body: {query: {boosting: {positive: {term: {t: fox}}, negative: {term: {t: quick}}, negative_boost: 0.5, boost: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.51087344, hits.hits.1._score: 0.22275053}
      - do: POST /scoring/_search
        body: {query: {function_score: {boost: 2}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 2.0, hits.hits.2._score: 2.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: 3, boost: 2, boost_mode: sum}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 5.0, hits.hits.1._score: 5.0, hits.hits.2._score: 5.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: 3, boost: 2, boost_mode: replace}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 3.0, hits.hits.1._score: 3.0, hits.hits.2._score: 3.0}
      - do: POST /scoring/_search
        body:
          query:
            function_score: {field_value_factor: {field: n, missing: 2, factor: 1.2, modifier: log1p}, boost_mode: avg, min_score: 0.7}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 0.83137894, hits.hits.1._score: 0.76573944}
      - do: POST /scoring/_search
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
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1.6, hits.hits.1._score: 1.0, hits.hits.2._score: 1.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{filter: {term: {t: {value: quick, _name: fq}}}, weight: 2}], boost_mode: min}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0, hits.hits.2._score: 1.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{weight: 2}], score_mode: avg}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 2.0, hits.hits.2._score: 2.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{weight: 2, filter: {match_all: {}}}], score_mode: avg}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 2.0, hits.hits.2._score: 2.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 4, scale: 2, offset: 1}, multi_value_mode: avg}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.8408964, hits.hits.2._score: 0.5}
      - do: POST /scoring/_search
        body: {query: {function_score: {exp: {d: {origin: '2024-01-03', scale: 5d, decay: 0.3}}, boost_mode: replace}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.61780083, hits.hits.2._score: 0.14567801}
      - do: POST /scoring/_search
        body: {query: {function_score: {linear: {g: {origin: '51,12', scale: 200km}}, boost_mode: replace}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.7220123, hits.hits.2._score: 0.6725567}
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: 5, field: k}, boost_mode: replace}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.0._score: 0.5647798, hits.hits.1._score: 0.35955316, hits.hits.2._score: 0.26095778}
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: d, origin: '2024-01-03', pivot: 2d, boost: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.8, hits.hits.1._score: 0.44444445}
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: dn, origin: '2024-01-03', pivot: 2d}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.6666667, hits.hits.1._score: 0.4}
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: g, origin: [12, 51], pivot: 100km, boost: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.94699174, hits.hits.1._score: 0.86588585}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.69012874, hits.hits.1._score: 0.30710173}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: rn, saturation: {pivot: 5}, boost: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.12488556, hits.hits.1._score: 0.013241768}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: rs.x, log: {scaling_factor: 4}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 2.3978953, hits.hits.1._score: 1.8718022}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, sigmoid: {pivot: 7, exponent: 0.6}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.7654258, hits.hits.1._score: 0.553298}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, linear: {}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 50.25, hits.hits.1._score: 10.0}
      - do: POST /scoring/_search
        body:
          query:
            function_score:
              functions: [{weight: 3, filter: {term: {t: fox}}}, {field_value_factor: {field: i, modifier: log2p}}]
              score_mode: "first"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 3.0, hits.hits.1._score: 3.0, hits.hits.2._score: 0.47712126}
      - do: POST /scoring/_search
        body:
          query:
            function_score:
              functions: [{weight: 3, filter: {term: {t: fox}}}, {field_value_factor: {field: i, modifier: ln1p}}]
              score_mode: "sum"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 4.609438, hits.hits.1._score: 4.0986123, hits.hits.2._score: 0.6931472}
      - do: POST /scoring/_search
        body:
          query:
            function_score:
              functions: [{weight: 3, filter: {term: {t: fox}}}, {field_value_factor: {field: i, modifier: square}}]
              score_mode: "min"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 3.0, hits.hits.1._score: 3.0, hits.hits.2._score: 1.0}
      - do: POST /scoring/_search
        body:
          query:
            function_score:
              functions: [{weight: 3, filter: {term: {t: fox}}}, {field_value_factor: {field: i, modifier: reciprocal}}]
              score_mode: "max"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 3.0, hits.hits.1._score: 3.0, hits.hits.2._score: 1.0}
      - do: POST /scoring/_search
        body:
          query:
            function_score:
              functions: [{weight: 3, filter: {term: {t: fox}}}, {field_value_factor: {field: i, modifier: ln2p}}]
              score_mode: "multiply"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 5.3752785, hits.hits.1._score: 4.158883, hits.hits.2._score: 1.0986123}
      - do: POST /scoring/_search
        body: {query: {dis_max: {queries: [{match_all: {}}, {match_all: {}}], tie_breaker: 0.2}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1.2, hits.hits.1._score: 1.2, hits.hits.2._score: 1.2}
  - name: options, fields and results are checked
    steps:
      - do: PUT /scoring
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
      - do: POST /scoring/_bulk?refresh=true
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
      - do: POST /scoring/_search
        body: {query: {function_score: {x: 1}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. field [x] is not supported"
      - do: POST /scoring/_search
        body: {query: {function_score: {x: {}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "unknown query [function_score] did you mean any of [random_score, script_score]?"
      - do: POST /scoring/_search
        body: {query: {function_score: {x: []}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. array [x] is not supported"
      - do: POST /scoring/_search
        body: {query: {function_score: {score_mode: x}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "No enum constant org.opensearch.common.lucene.search.function.FunctionScoreQuery.ScoreMode.X"
      - do: POST /scoring/_search
        body: {query: {function_score: {boost_mode: x}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "No enum constant org.opensearch.common.lucene.search.function.CombineFunction.X"
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{}]}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. an entry in functions list is missing a function."
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [1]}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [START_OBJECT]. malformed query, expected a [VALUE_NUMBER] while parsing functions but got a [function_score] instead"
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{x: 1}]}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. field [x] is not supported"
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [{random_score: {}, field_value_factor: {field: i}}]}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse function_score functions. already found [random_score], now encountering [field_value_factor]."
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {}, field_value_factor: {field: i}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. already found function [random_score], now encountering [field_value_factor]. use [functions] array if you want to define several functions."
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: 2, field_value_factor: {field: i}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. already found function [weight], now encountering [field_value_factor]. use [functions] array if you want to define several functions."
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: i}, weight: 2}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. already found function [field_value_factor], now encountering [weight]. use [functions] array if you want to define several functions."
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: 2, functions: []}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. [you can either define [functions] array or a single function, not both. already found [weight], now encountering [functions].]"
      - do: POST /scoring/_search
        body: {query: {function_score: {functions: [], random_score: {}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "failed to parse [function_score] query. [you can either define [functions] array or a single function, not both. already found [functions] array, now encountering [random_score].]"
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: -1}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "[weight] cannot be negative for a filtering function"
      - do: POST /scoring/_search
        body: {query: {function_score: {weight: 1, max_boost: -1}}}
        status: 500
        match:
          error.root_cause.0.type: "exception"
          error.root_cause.0.reason: "function score query returned an invalid score: -1.0 for doc: 0"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[field_value_factor] required field 'field' missing"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: i, x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'field_value_factor query does not support [x]'}
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: i, factor: [1]}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[field_value_factor] field 'factor' does not support lists or objects"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: i, modifier: x}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "No enum constant org.opensearch.common.lucene.search.function.FieldValueFactorFunction.Modifier.X"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: n}}}}
        status: 500
        match: {error.root_cause.0.type: exception, error.root_cause.0.reason: 'Missing value for field [n]'}
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: zz}}}}
        status: 400
        match:
          error.root_cause.0.type: "exception"
          error.root_cause.0.reason: "Unable to find a field mapper for field [zz]. No 'missing' value defined."
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: zz, missing: 2}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 2.0, hits.hits.2._score: 2.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: k}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception}
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: f, missing: 1}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "field value function must not produce negative scores, but got: [-2.5] for field value: [-2.5]"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: i, factor: 0.1, modifier: ln}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "field value function must not produce negative scores, but got: [-1.6094378975329393] for field value: [2.0]; consider using ln1p or ln2p instead of ln to avoid negative scores"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: f, missing: 1, modifier: sqrt}}}}
        status: 500
        match:
          error.root_cause.0.type: "exception"
          error.root_cause.0.reason: "function score query returned an invalid score: NaN for doc: 1"
      - do: POST /scoring/_search
        body: {query: {function_score: {field_value_factor: {field: dn, missing: 0}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1704240000000.0, hits.hits.1._score: 1704067200000.0, hits.hits.2._score: 0.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'random_score query does not support [x]'}
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: 1.5}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "random_score seed must be an int, long or string, not 'VALUE_NUMBER'"
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: true}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "random_score seed must be an int/long or string, not 'VALUE_BOOLEAN'"
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: 1, field: zz}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception}
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: abc, field: _seq_no}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 0.98641825, hits.hits.1._score: 0.6004039, hits.hits.2._score: 0.49703705}
      - do: POST /scoring/_search
        body: {query: {function_score: {random_score: {seed: 12345678901}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 0.9776062, hits.hits.1._score: 0.7974622, hits.hits.2._score: 0.62456274}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: malformed score function score parameters.}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: malformed score function score parameters.}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {zz: {origin: 1, scale: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'unknown field [zz]'}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {k: {origin: 1, scale: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1}}}}}
        status: 400
        match:
          error.root_cause.0.type: "parse_exception"
          error.root_cause.0.reason: "both [scale] and [origin] must be set for numeric fields."
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {d: {origin: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: '[scale] must be set for date fields.'}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {d: {scale: 1}}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: failed to parse setting [DecayFunctionParser.scale] with value [1] as a time value: unit is missing or unrecognized"
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {g: {scale: 1}}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.0, hits.hits.2._score: 0.0}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1, scale: 0}}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: function_score : scale must be > 0.0."
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1, scale: 1, decay: 1}}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: function_score : decay must be in the range [0..1]."
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1, scale: 1, offset: -1}}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: function_score : offset must be > 0.0"
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1, scale: 1, x: 1}}}}}
        status: 400
        match: {error.root_cause.0.type: parse_exception, error.root_cause.0.reason: 'parameter [x] not supported!'}
      - do: POST /scoring/_search
        body: {query: {function_score: {gauss: {n: {origin: 1, scale: 1}, multi_value_mode: x}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Illegal sort mode: x'}
      - do: POST /scoring/_search
        body: {query: {boosting: {}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[boosting] query requires 'positive' query to be set'"
      - do: POST /scoring/_search
        body: {query: {boosting: {x: 1}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: '[boosting] query does not support [x]'}
      - do: POST /scoring/_search
        body: {query: {boosting: {positive: {match_all: {}}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[boosting] query requires 'negative' query to be set'"
      - do: POST /scoring/_search
        body: {query: {boosting: {positive: {match_all: {}}, negative: {match_all: {}}}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[boosting] query requires 'negative_boost' to be set to be a positive value'"
      - do: POST /scoring/_search
        body: {query: {distance_feature: {}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [field, origin, pivot]'}
      - do: POST /scoring/_search
        body: {query: {distance_feature: {x: 1}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:31] [distance_feature] unknown field [x]"
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: n, origin: 1, pivot: '1'}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: Illegal data type of [long]![distance_feature] query can only be run on a date, date_nanos or geo_point field type!"
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: zz, origin: 1, pivot: '1'}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: d, origin: 1, pivot: '1'}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: failed to parse setting [distance_feature.pivot] with value [1] as a time value: unit is missing or unrecognized"
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: d, origin: 1, pivot: 0d}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: pivotDistance must be > 0, got 0"
      - do: POST /scoring/_search
        body: {query: {distance_feature: {field: g, origin: 1, pivot: 1km}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: Illegal type [class java.lang.Long] for [origin]! Must be of type [geo_point] or [string] for geo_point fields!"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [field]'}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: n}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: [rank_feature] query only works on [rank_feature] fields and features of [rank_features] fields, not [long]"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: rs}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: [rank_feature] query only works on [rank_feature] fields and features of [rank_features] fields, not [rank_features]"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: zz}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: rn, log: {scaling_factor: 2}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: Cannot use the [log] function with a field that has a negative score impact as it would trigger negative scores"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, log: {scaling_factor: 0.5}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: scalingFactor must be >= 1, got: 0.5"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, log: {}}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:46] [feature] failed to parse field [log]"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, saturation: {pivot: 0}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: pivot must be > 0, got: 0.0"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, sigmoid: {pivot: 1, exponent: 0}}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "failed to create query: exp must be > 0, got: 0.0"
      - do: POST /scoring/_search
        body: {query: {rank_feature: {field: r, saturation: {}, linear: {}}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "Failed to build [feature] after last required field arrived"
