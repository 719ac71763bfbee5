about: The field types join, rank_feature and rank_features.
indices: [features-a]
scenarios:
  - name: their mappings and values are validated
    steps:
      - do: PUT /features-a
        body: {mappings: {properties: {j: {type: join, relations: {q: [c, a], a: [v]}}, r: {type: rank_feature, positive_score_impact: false}, rs: {type: rank_features}}}}
        status: 200
      - do: POST /features-a/_bulk?refresh
        lines: [{index: {_id: '1'}}, {j: q, r: 2, rs: {a: 1}}]
        status: 200
        match: {errors: false}
      - do: PUT /features-a/_mapping
        body: {properties: {r: {type: rank_feature}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: "Mapper for [r] conflicts with existing mapper:\n\tCannot update parameter [positive_score_impact] from [false] to [true]"}
      - do: PUT /features-a/_mapping
        body: {properties: {j2: {type: join}}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.reason: 'Field [_parent_join] is defined more than once'}
      - do: PUT /features-a/_mapping
        body: {properties: {o: {properties: {j: {type: join}}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'join field [o.j] cannot be added inside an object or in a multi-field'}
      - do: PUT /features-a/_mapping
        body: {properties: {j: {type: join, relations: {q: [c, a]}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Mapper for [j] conflicts with existing mapping:

    [cannot remove parent [a] in join field [j]]'}
      - do: PUT /features-a/_mapping
        body: {properties: {j: {type: join, relations: {q: a, a: v}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Mapper for [j] conflicts with existing mapping:

    [cannot remove child [c] in join field [j]]'}
      - do: PUT /features-a/_mapping
        body: {properties: {j: {type: join, relations: {q: c, z: c}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'invalid definition for join field [j]:

    [[c] cannot have multiple parents]'}
      - do: PUT /features-a/_mapping
        body: {properties: {j: {type: join, relations: {q: [c, a], a: v, c: n}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Mapper for [j] conflicts with existing mapping:

    [cannot create parent [c] from an existing child]'}
      - do: PUT /features-a/_mapping
        body: {properties: {j: {type: join, relations: {q: [c, a, d], a: v, m: n}}}}
        status: 200
      - do: GET /features-a/_mapping
        status: 200
        match: {features-a: {mappings: {properties: {j: {type: join, eager_global_ordinals: true, relations: {q: [a, c, d], a: v, m: n}}, r: {type: rank_feature, positive_score_impact: false}, rs: {type: rank_features}}}}}
      - do: PUT /features-a/_doc/2
        body: {j: z}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'unknown join name [z] for field [j]'}
      - do: PUT /features-a/_doc/2
        body: {j: c}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[parent] is missing for join field [j]'}
      - do: PUT /features-a/_doc/2
        body: {j: {name: n, parent: '7'}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[routing] is missing for join field [j]'}
      - do: PUT /features-a/_doc/2
        body: {r: -1}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'featureValue must be a positive normal float, got: -1.0 for feature r on field _feature which is less than the minimum positive normal float: 1.1754944E-38'}
      - do: PUT /features-a/_doc/2
        body: {r: [1, 2]}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[rank_feature] fields do not support indexing multiple values for the same field [r] in the same document'}
      - do: PUT /features-a/_doc/2
        body: {rs: 1}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[rank_features] fields must be json objects, expected a START_OBJECT but got: VALUE_NUMBER'}
      - do: PUT /features-a/_doc/2
        body: {rs: {a: 0}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'featureValue must be a positive normal float, got: 0.0 for feature a on field rs which is less than the minimum positive normal float: 1.1754944E-38'}
      - do: PUT /features-a/_doc/2
        body: {rs: [{a: 1}, {a: 2}]}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[rank_features] fields do not support indexing multiple values for the same rank feature [rs.a] in the same document'}
      - do: PUT /features-a/_doc/2?routing=7&refresh
        body: {j: {name: n, parent: '7'}}
        status: 201
      - do: POST /features-a/_search
        body: {query: {term: {j: n}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.31506687}
      - do: POST /features-a/_search
        body: {query: {terms: {j#m: ['7']}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /features-a/_search
        body: {query: {exists: {field: r}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /features-a/_search
        body: {query: {term: {r: 1}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: Queries on [rank_feature] fields are not supported'}
      - do: POST /features-a/_search
        body: {sort: r}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: '[rank_feature] fields do not support sorting, scripting or aggregating'}
