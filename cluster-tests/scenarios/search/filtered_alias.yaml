about: What a search through a filtered alias returns besides its hits.

indices: [veiled-a]

before:
  - do: PUT /veiled-a
    body:
      mappings: {properties: {t: {type: text}, k: {type: keyword}}}
      aliases: {veiled-red: {filter: {term: {k: {value: red, _name: filter}}}}}
    status: 200
  - {do: PUT /veiled-a/_doc/1, body: {t: quick fox, k: red}, status: 201}
  - {do: 'PUT /veiled-a/_doc/2?refresh', body: {t: quick dog, k: blue}, status: 201}

scenarios:
  - name: the filter is neither highlighted nor among the matched queries
    steps:
      - do: POST /veiled-red/_search
        body: {query: {match: {t: {query: quick, _name: own}}}, highlight: {fields: {'*': {}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0.highlight: {t: ['<em>quick</em> fox']}, hits.hits.0.matched_queries: [own]}
      - do: POST /veiled-red/_search
        body: {size: 0, aggs: {top: {top_hits: {highlight: {fields: {k: {}}}}}}}
        status: 200
        length: {aggregations.top.hits.hits: 1}
        absent: [aggregations.top.hits.hits.0.highlight]

  - name: a search with only suggestions has no hits
    steps:
      - do: POST /veiled-red/_search
        body: {suggest: {s: {text: quik, term: {field: t}}}}
        status: 200
        match: {hits.total.value: 0, hits.hits: [], suggest.s.0.options.0.text: quick}
