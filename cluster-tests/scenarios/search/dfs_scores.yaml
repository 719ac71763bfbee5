about: dfs_query_then_fetch scores with the statistics of all shards.

indices: [dfs-scores]

before:
  - do: PUT /dfs-scores
    body:
      settings: {number_of_shards: 3, number_of_replicas: 0}
      mappings:
        properties:
          text: {type: text}
          other: {type: text}
    status: 200
  - do: POST /dfs-scores/_bulk?refresh=true
    lines:
      - {index: {_id: '0'}}
      - {text: The Quick brown fox, other: lazy dog}
      - {index: {_id: '1'}}
      - {text: quick quiet brown bread and a fox fox, other: quick fox}
      - {index: {_id: '2'}}
      - {text: brown quick fox jumps, other: brown dog dog}
      - {index: {_id: '3'}}
      - {text: quack browse, other: fox}
    status: 200
    match: {errors: false}

scenarios:
  - name: every kind of text query uses the summed statistics
    steps:
      - do: POST /dfs-scores/_search?search_type=dfs_query_then_fetch
        body: {query: {match: {text: fox jumps}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.7431656, hits.hits.1._score: 0.1829102}
      - do: POST /dfs-scores/_search?search_type=dfs_query_then_fetch
        body: {query: {match_phrase: {text: brown fox}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '0'}
        close: {hits.hits.0._score: 0.33969042}
      - do: POST /dfs-scores/_search?search_type=dfs_query_then_fetch
        body: {query: {fuzzy: {text: bred}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.09807344}
      - do: POST /dfs-scores/_search?search_type=dfs_query_then_fetch
        body: {query: {span_near: {clauses: [{span_term: {text: quick}}, {span_term: {text: fox}}], slop: 5}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.33969042, hits.hits.1._score: 0.22292185}
      - do: POST /dfs-scores/_search?search_type=dfs_query_then_fetch
        body: {query: {multi_match: {query: fox dog, type: cross_fields, fields: [text, other]}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '0'}
        close: {hits.hits.0._score: 0.54965186, hits.hits.1._score: 0.4849121}
