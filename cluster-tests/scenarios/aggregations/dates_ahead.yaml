about: Date buckets that are predicted, and documents with several dates in one bucket.

indices: [dates-ahead]

before:
  - do: POST /dates-ahead/_bulk?refresh=true
    lines:
      - {index: {}}
      - {at: '2024-01-10', seen: ['2024-01-10', '2024-01-11']}
      - {index: {}}
      - {at: '2024-02-10'}
    status: 200

scenarios:
  - name: moving_avg predicts the next months
    steps:
      - do: POST /dates-ahead/_search
        body: {size: 0, aggs: {d: {date_histogram: {field: at, calendar_interval: month, format: yyyy-MM-dd}, aggs: {m: {moving_avg: {buckets_path: _count, predict: 2}}}}}}
        status: 200
        match: {aggregations.d.buckets.3: {key_as_string: '2024-04-01', key: 1711929600000, doc_count: 0, m: {value: 1.0}}}

  - name: the first source of a composite counts a document once
    steps:
      - do: POST /dates-ahead/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{y: {date_histogram: {field: seen, calendar_interval: year}}}]}}}}
        status: 200
        match: {aggregations.c.buckets.0.doc_count: 1}
