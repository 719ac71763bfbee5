about: Phrases with slop.

indices: [slop]

before:
  - {do: PUT /slop, body: {settings: {number_of_replicas: 0}, mappings: {properties: {t: {type: text}}}}, status: 200}
  - do: POST /slop/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {t: a x x b}
      - {index: {_id: '2'}}
      - {t: a b x x}
      - {index: {_id: '3'}}
      - {t: b a x x}
      - {index: {_id: '4'}}
      - {t: a b a b a}
    status: 200
    match: {errors: false}

scenarios:
  - name: a term that is wanted twice must be there twice
    steps:
      - do: POST /slop/_search
        body: {query: {match_phrase: {t: {query: a a, slop: 3}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 0.0893331}
      - do: POST /slop/_search
        body: {query: {match_phrase: {t: {query: a b a, slop: 4}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 0.18820968}
      - {do: POST /slop/_search, body: {query: {match_phrase: {t: {query: b b b, slop: 9}}}}, status: 200, length: {hits.hits: 0}}

  - name: distance lowers the score
    steps:
      - do: POST /slop/_search
        body: {query: {match_phrase: {t: {query: a b, slop: 1}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '4', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.12547311, hits.hits.1._score: 0.09814405}
      - do: POST /slop/_search
        body: {query: {match_phrase: {t: {query: a b, slop: 2}}}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '4', hits.hits.1._id: '2', hits.hits.2._id: '1', hits.hits.3._id: '3'}
        close: {hits.hits.0._score: 0.12547311, hits.hits.1._score: 0.09814405, hits.hits.2._score: 0.047447115, hits.hits.3._score: 0.047447115}
      - do: POST /slop/_search
        body: {query: {match_phrase: {t: {query: b x a, slop: 3}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.12775803, hits.hits.1._score: 0.10153401}
