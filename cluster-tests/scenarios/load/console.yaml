about: The console has a node read the chunks of a dropped file. OpenSearch has no such API.
indices: [load-a]

scenarios:
  - name: a file is surveyed, planned and converted
    steps:
      - do: POST /_console/load
        body: {survey: {name: a.csv}, chunk: bjtkYXkKMSw1OzEzLzAyLzIwMjQK, is_last: true, options: {encoding: utf-8}}
        status: 200
        match: {survey.rows: 1, survey.fields.n.numbers: [0, 1]}
      - do: POST /_console/load
        body: {surveys: [{name: a.csv, rows: 1, fields: {n: {values: 1, numbers: [0, 1], has_fractions: [false, true]}}}], options: {type: [n=float]}}
        status: 200
        match: {mappings.properties: {n: {type: float}}, questions: []}
      - do: POST /_console/load
        body: {conversion: {readings: {n: {Number: comma}, day: {Date: [Day, null]}}}, chunk: bjtkYXkKMSw1OzEzLzAyLzIwMjQK, is_last: true}
        status: 200
        match: {items.0.line: 2, items.0.bulk: "{\"create\":{}}\n{\"n\":1.5,\"day\":\"2024-02-13\"}\n"}

  - name: a JSON array that is sent to _bulk is told what is wrong
    steps:
      - {do: POST /load-a/_bulk, body: [{a: 1}], status: 400, error: {type: illegal_argument_exception, like: the body is a JSON array}}
