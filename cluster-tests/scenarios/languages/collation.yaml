about: The field type `icu_collation_keyword`.

indices: [lang-c]

before:
  - do: PUT /lang-c
    body:
      settings: {number_of_shards: 2, number_of_replicas: 0}
      mappings:
        properties:
          name:
            type: keyword
            fields:
              book: {type: icu_collation_keyword, language: de, country: DE, variant: '@collation=phonebook', strength: primary}
              swedish: {type: icu_collation_keyword, language: sv-unheardofdialect}
              natural: {type: icu_collation_keyword, index: false, numeric: true}
    status: 200
  - do: POST /lang-c/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {name: Zoo 10}
      - {index: {_id: '2'}}
      - {name: Öl}
      - {index: {_id: '3'}}
      - {name: Ofen}
      - {index: {_id: '4'}}
      - {name: zoo 9}
    status: 200

scenarios:
  - name: each language has its order
    steps:
      - do: POST /lang-c/_search
        body: {sort: name.book}
        status: 200
        match: {hits.hits.0._id: '2', hits.hits.1._id: '3', hits.hits.2._id: '1', hits.hits.3._id: '4'}
      - {do: POST /lang-c/_search, body: {sort: name.swedish}, status: 200, match: {hits.hits.0._id: '3', hits.hits.3._id: '2'}}
      - do: POST /lang-c/_search
        body: {sort: name.natural}
        status: 200
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '4', hits.hits.3._id: '1'}

  - name: term and range queries compare by the collation
    steps:
      - {do: POST /lang-c/_count, body: {query: {term: {name.book: OEL}}}, status: 200, match: {count: 1}}
      - {do: POST /lang-c/_count, body: {query: {terms: {name.book: [oel, ofen]}}}, status: 200, match: {count: 2}}
      - {do: POST /lang-c/_count, body: {query: {term: {name.swedish: öl}}}, status: 200, match: {count: 0}}
      - {do: POST /lang-c/_count, body: {query: {range: {name.swedish: {gte: p}}}}, status: 200, match: {count: 3}}
      - {do: POST /lang-c/_count, body: {query: {range: {name.natural: {gt: zoo 9}}}}, status: 200, match: {count: 1}}
      - {do: POST /lang-c/_count, body: {query: {prefix: {name.book: o}}}, status: 400, raw: ['not supported on \[icu_collation_keyword\]']}
      - do: POST /lang-c/_search
        body: {query: {match: {name.book: oel}}, fields: [name.book]}
        status: 200
        match: {'hits.hits.0.fields.name\.book': [Öl]}

  - name: the mapping keeps the type and its options
    steps:
      - do: GET /lang-c/_mapping
        status: 200
        match: {lang-c.mappings.properties.name.fields.natural: {type: icu_collation_keyword, index: false, numeric: true}}
      - {do: 'GET /lang-c/_field_caps?fields=name.book', status: 200, keys: {'fields.name\.book': [icu_collation_keyword]}}
      - {do: PUT /lang-c/_mapping, body: {properties: {title: {type: icu_collation_keyword, strength: secondary}}}, status: 200}
      - {do: 'PUT /lang-c/_doc/5?refresh=true', body: {title: Été, other: 1}, status: 201}
      - {do: POST /lang-c/_count, body: {query: {term: {title: ÉTÉ}}}, status: 200, match: {count: 1}}
      - {do: PUT /lang-c/_mapping, body: {properties: {title: {type: keyword}}}, status: 400, raw: ['from type \[icu_collation_keyword\]']}
      - {do: PUT /lang-c/_mapping, body: {properties: {title: {type: icu_collation_keyword}}}, status: 400, raw: ['parameter \[strength\]']}

  - name: options that make no collator are refused, also when a dynamic template has them
    steps:
      - {do: PUT /lang-c/_mapping, body: {properties: {a: {type: icu_collation_keyword, strength: most}}}, status: 400, raw: ['Invalid strength']}
      - {do: PUT /lang-c/_mapping, body: {properties: {a: {type: icu_collation_keyword, rules: '&b<a'}}}, status: 400, raw: ['\[rules\]']}
      - do: PUT /lang-c/_mapping
        body: {dynamic_templates: [{bad: {match: bad, mapping: {type: icu_collation_keyword, strength: most}}}]}
        status: 200
      - {do: PUT /lang-c/_doc/6, body: {bad: x}, status: 400, raw: ['Invalid strength']}
      - {do: PUT /lang-c/_doc/6, body: {name: x}, status: 201}
