about: What scripts give as the fields of a hit.

indices: [results-a]

scenarios:
  - name: a list is the values of a script field, and an array is one value
    steps:
      - {do: PUT /results-a/_doc/1?refresh=true, body: {n: 4}, status: 201}
      - do: POST /results-a/_search
        body: {script_fields: {list: {script: '[1, 2]'}, array: {script: "'a,b'.splitOnToken(',')"}}}
        status: 200
        match: {hits.hits.0.fields: {list: [1, 2], array: [[a, b]]}}

  - name: a number in an expression may start or end with its point
    steps:
      - {do: PUT /results-a/_doc/1?refresh=true, body: {n: 4}, status: 201}
      - do: POST /results-a/_search
        body: {script_fields: {x: {script: {lang: expression, source: "doc['n'].value * .5 + 1. + .25"}}}}
        status: 200
        match: {hits.hits.0.fields.x: [3.25]}
