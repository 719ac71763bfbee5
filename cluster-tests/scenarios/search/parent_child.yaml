about: Queries on the relations of a join field.

indices: [parentchild-a, parentchild-b]

scenarios:
  - name: parents and children find each other, if the mapping has their relation
    steps:
      - {do: PUT /parentchild-a, body: {mappings: {properties: {j: {type: join, relations: {q: [a, c], a: v}}, t: {type: text}}}}, status: 200}
      - {do: PUT /parentchild-a/_doc/1, body: {j: q, t: x}, status: 201}
      - {do: PUT /parentchild-a/_doc/2, body: {j: q, t: x y}, status: 201}
      - {do: 'PUT /parentchild-a/_doc/3?routing=1', body: {j: {name: a, parent: '1'}, t: x z}, status: 201}
      - {do: 'PUT /parentchild-a/_doc/4?routing=1', body: {j: {name: a, parent: '1'}, t: z}, status: 201}
      - {do: 'PUT /parentchild-a/_doc/5?routing=2', body: {j: {name: c, parent: '2'}, t: z}, status: 201}
      - {do: 'PUT /parentchild-a/_doc/6?routing=1&refresh', body: {j: {name: v, parent: '3'}, t: z}, status: 201}
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_child: {type: a, boost: 2, query: {match: {t: z}}, inner_hits: {}}}, explain: true}
        status: 200
        match:
          hits.total: {value: 1, relation: eq}
          hits.max_score: 2.0
          hits.hits.0._id: '1'
          hits.hits.0._score: 2.0
          hits.hits.0.inner_hits.a.hits.total: {value: 2, relation: eq}
          hits.hits.0.inner_hits.a.hits.hits.0._id: '4'
          hits.hits.0.inner_hits.a.hits.hits.0._routing: '1'
          hits.hits.0.inner_hits.a.hits.hits.0._source: {j: {name: a, parent: '1'}, t: z}
          hits.hits.0.inner_hits.a.hits.hits.1._id: '3'
          hits.hits.0.inner_hits.a.hits.hits.1._routing: '1'
          hits.hits.0.inner_hits.a.hits.hits.1._source: {j: {name: a, parent: '1'}, t: x z}
        close:
          hits.hits.0._explanation.value: 2.0
          hits.hits.0.inner_hits.a.hits.max_score: 0.22371277
          hits.hits.0.inner_hits.a.hits.hits.0._score: 0.22371277
          hits.hits.0.inner_hits.a.hits.hits.1._score: 0.16672933
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_child: {type: a, boost: 2, score_mode: sum, query: {match: {t: z}}}}, explain: true}
        status: 200
        match: {hits.total: {value: 1, relation: eq}, hits.hits.0._id: '1'}
        close: {hits.max_score: 0.7808842, hits.hits.0._score: 0.7808842, hits.hits.0._explanation.value: 0.7808842}
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_child: {type: a, boost: 2, min_children: 2, query: {match: {t: z}}}}}
        status: 200
        match: {hits: {total: {value: 1, relation: eq}, max_score: 2.0, hits: [{_index: parentchild-a, _id: '1', _score: 2.0}]}}
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_child: {type: a, min_children: 0, query: {match: {t: z}}}}}
        status: 200
        match: {hits: {total: {value: 1, relation: eq}, max_score: 1.0, hits: [{_index: parentchild-a, _id: '1', _score: 1.0}]}}
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_child: {type: a, min_children: 3, max_children: 2, query: {match: {t: z}}}}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: '[has_child] ''max_children'' is less than ''min_children'''
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {has_parent: {parent_type: q, boost: 2, score: true, query: {match: {t: y}}, inner_hits: {}}}}
        status: 200
        match:
          hits.total: {value: 1, relation: eq}
          hits.hits.0._id: '5'
          hits.hits.0._routing: '2'
          hits.hits.0.inner_hits.q.hits.total: {value: 1, relation: eq}
          hits.hits.0.inner_hits.q.hits.hits.0._id: '2'
          hits.hits.0.inner_hits.q.hits.hits.0._source: {j: q, t: x y}
        close:
          hits.max_score: 1.1625999
          hits.hits.0._score: 1.1625999
          hits.hits.0.inner_hits.q.hits.max_score: 0.58129996
          hits.hits.0.inner_hits.q.hits.hits.0._score: 0.58129996
      - do: POST /parentchild-a/_search
        body: {_source: false, query: {parent_id: {type: a, id: '1'}}}
        status: 200
        match:
          hits.total: {value: 2, relation: eq}
          hits.hits.0._id: '3'
          hits.hits.0._routing: '1'
          hits.hits.1._id: '4'
          hits.hits.1._routing: '1'
        close: {hits.max_score: 0.2449984, hits.hits.0._score: 0.2449984, hits.hits.1._score: 0.2449984}
      - do: POST /parentchild-a/_search
        body: {query: {parent_id: {type: q, id: '1'}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: '[parent_id] no relation found for child [q]'}
      - do: POST /parentchild-a/_search
        body: {query: {has_child: {type: q, query: {match_all: {}}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: '[has_child] join field [j] doesn''t hold [q] as a child'}
      - do: POST /parentchild-a/_search
        body: {query: {has_child: {query: {match_all: {}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: '[has_child] requires ''type'' field'}
      - do: POST /parentchild-a/_search
        body: {query: {has_parent: {query: {match_all: {}}}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: '[has_parent] requires ''parent_type'' field'}
      - do: POST /parentchild-a/_search
        body: {query: {has_parent: {parent_type: v, query: {match_all: {}}}}}
        status: 400
        match:
          error.root_cause.0.type: query_shard_exception
          error.root_cause.0.reason: '[has_parent] join field [j] doesn''t hold [v] as a parent'
      - {do: PUT /parentchild-b, status: 200}
      - do: POST /parentchild-b/_search
        body: {query: {has_parent: {parent_type: v, query: {match_all: {}}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: '[has_parent] no join field has been configured'}
      - do: POST /parentchild-b/_search
        body: {query: {has_child: {type: v, query: {match_all: {}}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: '[has_child] no join field has been configured'}
      - do: POST /parentchild-b/_search
        body: {query: {parent_id: {type: q, id: '1'}}}
        status: 400
        match:
          error.root_cause.0.type: query_shard_exception
          error.root_cause.0.reason: '[parent_id] no join field found for index [parentchild-b]'
