about: What the target of copy_to gets.

indices: [copy-to]

scenarios:
  - name: a copied value reaches the multi-fields of its target, and is not copied further
    steps:
      - do: PUT /copy-to
        body:
          mappings:
            properties:
              title: {type: text, copy_to: page.all}
              page: {properties: {all: {type: text, analyzer: english, copy_to: rest, fields: {plain: {type: text}, whole: {type: keyword}}}}}
              rest: {type: text}
        status: 200
      - {do: 'PUT /copy-to/_doc/1?refresh=true', body: {title: Running foxes}, status: 201}
      - {do: GET /copy-to/_count, body: {query: {match: {page.all.plain: foxes}}}, status: 200, match: {count: 1}}
      - {do: GET /copy-to/_count, body: {query: {term: {page.all.whole: Running foxes}}}, status: 200, match: {count: 1}}
      - {do: GET /copy-to/_count, body: {query: {match: {rest: foxes}}}, status: 200, match: {count: 0}}
