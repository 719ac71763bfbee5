about: Aggregations over documents with two values, none and one.

indices: [uneven]

before:
  - {do: PUT /uneven, body: {settings: {refresh_interval: -1}, mappings: {properties: {day: {type: date}, big: {type: unsigned_long}}}}, status: 200}
  - {do: PUT /uneven/_doc/1, body: {day: ['2024-01-01', '2024-01-02'], big: [1, 2]}, status: 201}
  - {do: PUT /uneven/_doc/2, body: {}, status: 201}
  - {do: PUT /uneven/_doc/3?refresh=true, body: {day: '2024-01-03', big: 3}, status: 201}

scenarios:
  - name: a date histogram counts documents, not values
    steps:
      - do: POST /uneven/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month}, aggs: {m: {missing: {field: day}}}}}}
        status: 200
        match: {aggregations.t.buckets.0.doc_count: 2, aggregations.t.buckets.0.m.doc_count: 0}

  - name: a composite goes on after an unsigned key that is sent as a string
    steps:
      - do: POST /uneven/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{big: {terms: {field: big}}}], after: {big: '2'}}}}}
        status: 200
        match: {aggregations.c.buckets: [{key: {big: 3}, doc_count: 1}]}
