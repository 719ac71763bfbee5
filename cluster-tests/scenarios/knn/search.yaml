about: Vector and hybrid search. The scores follow from the documented formulas of the k-NN and neural search plugins.

indices: [knn-a]

before:
    - do: PUT /knn-a
      body: {settings: {index.knn: true, number_of_shards: 1}, aliases: {"knn-bc": {filter: {ids: {values: ["B", "C"]}}}}, mappings: {properties: {l2: {type: "knn_vector", dimension: 3}, cos: {type: "knn_vector", dimension: 3, space_type: "cosinesimil"}, dot: {type: "knn_vector", dimension: 3, space_type: "innerproduct"}, bits: {type: "knn_vector", dimension: 8, data_type: "binary"}, parts: {type: "nested", properties: {v: {type: "knn_vector", dimension: 2}}}}}}
      status: 200
    - do: POST /knn-a/_bulk?refresh=true
      lines:
      - {index: {_id: "A"}}
      - {name: "a", l2: [1, 2, 2], cos: [1, 2, 2], dot: [1, 2, 2], bits: [5], parts: [{v: [1, 0], tag: "x"}, {v: [1, 1], tag: "z"}]}
      - {index: {_id: "B"}}
      - {name: "b", l2: [2, 4, 4], cos: [2, 4, 4], dot: [2, 4, 4], bits: [7], parts: [{v: [4, 0], tag: "z"}]}
      - {index: {_id: "C"}}
      - {name: "c", l2: [2, -2, 1], cos: [2, -2, 1], dot: [2, -2, 1], bits: [-1]}
      - {index: {_id: "D"}}
      - {name: "d", l2: [-1, -2, -2], cos: [-1, -2, -2], dot: [-1, -2, -2]}
      - {index: {_id: "E"}}
      - {name: "e", l2: [1, 2, 0], cos: [1, 2, 0], dot: [1, 2, 0]}
      status: 200
      match: {errors: false}

scenarios:
  - name: knn finds the nearest vectors
    steps:
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 5}}}}
      status: 200
      match: {hits.total.value: 5, hits.hits.0._id: "A", hits.hits.1._id: "E", hits.hits.2._id: "B", hits.hits.3._id: "C", hits.hits.4._id: "D"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.2, hits.hits.2._score: 0.1, hits.hits.3._score: 0.05263158, hits.hits.4._score: 0.02702703}
    - do: POST /knn-a/_search
      body: {query: {knn: {cos: {vector: [1, 2, 2], k: 4}}}}
      status: 200
      match: {hits.total.value: 4, hits.hits.0._id: "A", hits.hits.1._id: "B", hits.hits.2._id: "E", hits.hits.3._id: "C"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0, hits.hits.2._score: 0.872678, hits.hits.3._score: 0.5}
    - do: POST /knn-a/_search
      body: {query: {knn: {dot: {vector: [1, 2, 2], k: 5}}}}
      status: 200
      match: {hits.total.value: 5, hits.hits.0._id: "B", hits.hits.1._id: "A", hits.hits.2._id: "E", hits.hits.3._id: "C", hits.hits.4._id: "D"}
      close: {hits.hits.0._score: 19.0, hits.hits.1._score: 10.0, hits.hits.2._score: 6.0, hits.hits.3._score: 1.0, hits.hits.4._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {knn: {bits: {vector: [5], k: 5}}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A", hits.hits.1._id: "B", hits.hits.2._id: "C"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.5, hits.hits.2._score: 0.1428571}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], max_distance: 10}}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A", hits.hits.1._id: "E", hits.hits.2._id: "B"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.2, hits.hits.2._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], min_score: 0.15}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "A", hits.hits.1._id: "E"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.2}
    - do: POST /knn-a/_search
      body: {query: {knn: {dot: {vector: [1, 2, 2], max_distance: -9}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "B", hits.hits.1._id: "A"}
      close: {hits.hits.0._score: 19.0, hits.hits.1._score: 10.0}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 1, filter: {ids: {values: ["B", "C"]}}, rescore: true, method_parameters: {ef_search: 5}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {bool: {must: {knn: {l2: {vector: [1, 2, 2], k: 1}}}, filter: {ids: {values: ["B", "C"]}}}}}
      status: 200
      match: {hits.total.value: 0}
    - do: POST /knn-a/_search
      body: {query: {bool: {should: [{knn: {l2: {vector: [1, 2, 2], k: 1, boost: 3}}}, {match_all: {}}]}}}
      status: 200
      match: {hits.total.value: 5, hits.hits.0._id: "A", hits.hits.1._id: "B"}
      close: {hits.hits.0._score: 4.0, hits.hits.1._score: 1.0}
    - do: POST /knn-a/_search
      body: {query: {knn: {none: {vector: [1, 2, 2], k: 1, ignore_unmapped: true}}}}
      status: 200
      match: {hits.total.value: 0}
    - do: POST /knn-a/_search
      body: {query: {exists: {field: "bits"}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A", hits.hits.1._id: "B", hits.hits.2._id: "C"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0, hits.hits.2._score: 1.0}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2}}}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "A", hits.hits.1._id: "B"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, expand_nested_docs: true}}}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "A", hits.hits.1._id: "B"}
      close: {hits.hits.0._score: 0.75, hits.hits.1._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, filter: {term: {parts.tag: "z"}}}}}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "A", hits.hits.1._id: "B"}
      close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, filter: {bool: {must_not: {term: {name: "a"}}}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {script_score: {query: {match_all: {}}, script: {lang: "knn", source: "knn_score", params: {field: "l2", query_value: [1, 2, 2], space_type: "l1"}}}}}
      status: 200
      match: {hits.total.value: 5, hits.hits.0._id: "A", hits.hits.1._id: "E", hits.hits.2._id: "B", hits.hits.3._id: "C", hits.hits.4._id: "D"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.3333333, hits.hits.2._score: 0.1666667, hits.hits.3._score: 0.1428571, hits.hits.4._score: 0.09090909}
    - do: POST /knn-a/_search
      body: {query: {script_score: {query: {match_all: {}}, script: {source: "1 / (1.0 + l2Squared(params.q, doc['l2']))", params: {q: [1, 2, 2]}}}}}
      status: 200
      match: {hits.total.value: 5, hits.hits.0._id: "A", hits.hits.1._id: "E"}
      close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.2}
    - do: POST /knn-a/_explain/E
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 2, boost: 2}}}}
      status: 200
      close: {explanation.value: 0.4}
    - do: DELETE /knn-a/_doc/A?refresh=true
      status: 200
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 1}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "E"}
      close: {hits.hits.0._score: 0.2}
    - do: POST /knn-a/_update/D?refresh=true
      body: {doc: {l2: [1, 2, 3]}}
      status: 200
    - do: POST /knn-a/_forcemerge?max_num_segments=1
      status: 200
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 3}}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "D", hits.hits.1._id: "E", hits.hits.2._id: "B"}
      close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.2, hits.hits.2._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 0.1}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2], k: 1}}}}
      status: 400
      regex: {error.root_cause.0.reason: "invalid dimension: 2. Dimension should be: 3"}
    - do: POST /knn-a/_search
      body: {query: {knn: {cos: {vector: [0, 0, 0], k: 1}}}}
      status: 400
      regex: {error.root_cause.0.reason: "zero vector"}
    - do: POST /knn-a/_search
      body: {query: {knn: {name: {vector: [1, 2, 2], k: 1}}}}
      status: 400
      regex: {error.root_cause.0.reason: "not knn_vector type"}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 0}}}}
      status: 400
      regex: {error.root_cause.0.reason: "k to be in the range"}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 1, min_score: 1}}}}
      status: 400
      regex: {error.root_cause.0.reason: "exactly one of"}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], min_score: 2}}}}
      status: 400
      regex: {error.root_cause.0.reason: "score to be in the range"}
    - do: POST /knn-a/_search
      body: {query: {knn: {bits: {vector: [1], max_distance: 2}}}}
      status: 400
      regex: {error.root_cause.0.reason: "radial"}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 1, foo: 1}}}}
      status: 400
      regex: {error.root_cause.0.reason: "unknown field"}
    - do: POST /knn-a/_search
      body: {query: {knn: {l2: {vector: [1, 2, 2], k: 1, method_parameters: {}}}}}
      status: 400
      regex: {error.root_cause.0.reason: "cannot be empty"}
    - do: PUT /knn-a/_doc/F
      body: {l2: [1, 2]}
      status: 400
      match: {error.caused_by.reason: "Vector dimension mismatch. Expected: 3, Given: 2"}

  - name: hybrid combines normalized scores
    steps:
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A", hits.hits.1._id: "B", hits.hits.2._id: "E"}
      close: {hits.hits.0._score: 0.5005, hits.hits.1._score: 0.5005, hits.hits.2._score: 0.05555556}
    - do: PUT /_search/pipeline/knn-mix
      body: {phase_results_processors: [{"normalization-processor": {normalization: {technique: "min_max"}, combination: {technique: "arithmetic_mean", parameters: {weights: [0.3, 0.7]}}}}]}
      status: 200
    - do: POST /knn-a/_search?search_pipeline=knn-mix
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "B", hits.hits.1._id: "A", hits.hits.2._id: "E"}
      close: {hits.hits.0._score: 0.7003, hits.hits.1._score: 0.3007, hits.hits.2._score: 0.03333333}
    - do: POST /knn-a/_search?search_pipeline=knn-mix
      body: {query: {hybrid: {queries: [{ids: {values: ["B", "C"]}}]}}}
      status: 400
      regex: {error.root_cause.0.reason: "number of weights"}
    - do: POST /knn-a/_search
      body:
        query: {hybrid: {queries: [{ids: {values: [B], boost: 2}}, {ids: {values: [C], boost: 0.5}}]}}
        search_pipeline: {phase_results_processors: [{"normalization-processor": {normalization: {parameters: {lower_bounds: [{min_score: 1}, {mode: clip, min_score: 0.6}], upper_bounds: [{max_score: 5}, {mode: ignore}]}}}}]}
      status: 200
      close: {hits.hits.0._score: 0.125, hits.hits.1._score: 0.0005}
    - do: DELETE /_search/pipeline/knn-mix
      status: 200
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, search_pipeline: {phase_results_processors: [{"score-ranker-processor": {combination: {technique: "rrf"}}}]}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A", hits.hits.1._id: "B", hits.hits.2._id: "E"}
      close: {hits.hits.0._score: 0.03252247, hits.hits.1._score: 0.03226646, hits.hits.2._score: 0.01612903}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, search_pipeline: {phase_results_processors: [{"normalization-processor": {combination: {technique: "geometric_mean"}}}]}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "E", hits.hits.1._id: "A", hits.hits.2._id: "B"}
      close: {hits.hits.0._score: 0.11111111, hits.hits.1._score: 0.03162278, hits.hits.2._score: 0.03162278}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, search_pipeline: {phase_results_processors: [{"normalization-processor": {combination: {technique: "harmonic_mean"}}}]}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "E", hits.hits.1._id: "A", hits.hits.2._id: "B"}
      close: {hits.hits.0._score: 0.11111111, hits.hits.1._score: 0.001998002, hits.hits.2._score: 0.001998002}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, search_pipeline: {phase_results_processors: [{"normalization-processor": {normalization: {technique: "l2"}}}]}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 0.5463136}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, search_pipeline: {phase_results_processors: [{"normalization-processor": {normalization: {technique: "z_score"}}}]}}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "A"}
      close: {hits.hits.0._score: 0.57487677}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{match: {name: "c"}}, {knn: {l2: {vector: [1, 2, 2], k: 1}}}], filter: {ids: {values: ["B", "C"]}}}}}
      status: 200
      match: {hits.total.value: 2, hits.hits.0._id: "B", hits.hits.1._id: "C"}
      close: {hits.hits.0._score: 0.5, hits.hits.1._score: 0.5}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, post_filter: {ids: {values: ["B", "C"]}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 1.0}
    - do: POST /knn-bc/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
      close: {hits.hits.0._score: 1.0}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}], pagination_depth: 5}}, from: 2}
      status: 200
      match: {hits.total.value: 3, hits.hits.0._id: "E"}
      close: {hits.hits.0._score: 0.05555556}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, explain: true, aggs: {all: {value_count: {field: "name.keyword"}}}}
      status: 200
      match: {aggregations.all.value: 3}
      close: {hits.hits.0._explanation.value: 0.5005}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}, from: 1}
      status: 400
      regex: {error.root_cause.0.reason: "pagination_depth"}
    - do: POST /knn-a/_search
      body: {query: {bool: {must: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}}}}
      status: 400
      regex: {error.root_cause.0.reason: "top level"}
    - do: POST /knn-a/_search?scroll=1m
      body: {query: {hybrid: {queries: [{knn: {l2: {vector: [1, 2, 2], k: 3}}}, {knn: {l2: {vector: [2, 4, 4], k: 2}}}]}}}
      status: 400
      regex: {error.root_cause.0.reason: "Scroll"}
    - do: POST /knn-a/_search
      body: {query: {hybrid: {queries: []}}}
      status: 400
      regex: {error.root_cause.0.reason: "at least one"}

  - name: the values in the filter of a nested knn are not taken for field names
    steps:
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, filter: {terms: {name: ["b", "parts.pdf"]}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, filter: {match: {name: {query: "parts.pdf b"}}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "B"}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: "parts", query: {knn: {parts.v: {vector: [1, 0], k: 2, filter: {query_string: {query: "(parts.tag:x)"}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "A"}

  - name: a filter may name fields of the nested documents and of their roots
    steps:
    - do: POST /knn-a/_search
      body: {query: {nested: {path: parts, query: {knn: {parts.v: {vector: [4, 0], k: 5, filter: {bool: {must: [{term: {parts.tag: z}}, {term: {name: a}}]}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "A"}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: parts, query: {knn: {parts.v: {vector: [4, 0], k: 5, filter: {bool: {must_not: {term: {parts.tag: x}}, mustNot: {term: {name: b}}}}}}}}}}
      status: 200
      match: {hits.total.value: 1, hits.hits.0._id: "A"}
    - do: POST /knn-a/_search
      body: {query: {nested: {path: parts, query: {knn: {parts.v: {vector: [4, 0], k: 5, filter: {bool: {should: [{term: {parts.tag: x}}, {term: {name: b}}]}}}}}}}}
      status: 200
      match: {hits.total.value: 2}
