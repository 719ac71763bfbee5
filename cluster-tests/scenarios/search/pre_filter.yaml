about: A search of several indices for a range of dates does not query the shards that have no such dates.

indices: [daily-1, daily-2, daily-3]

before:
  - do: POST /_bulk?refresh=true
    lines:
      - {index: {_index: daily-1}}
      - {at: '2025-01-01T10:00:00Z', text: fox}
      - {index: {_index: daily-2}}
      - {at: '2025-01-02T10:00:00Z', text: fox}
      - {index: {_index: daily-3}}
      - {at: '2025-01-03T10:00:00Z', text: fox}
    status: 200

scenarios:
  - name: a shard beside the range is skipped without a query
    steps:
      - do: POST /daily-*/_search?sort=at:desc
        body: {query: {bool: {filter: {range: {at: {gte: '2025-01-02T10:00:00Z'}}}}}, aggs: {first: {min: {field: at}}}}
        status: 200
        match:
          _shards.successful: 3
          _shards.skipped: 1
          hits.total.value: 2
          hits.hits.0._index: daily-3
          hits.hits.1._index: daily-2
          aggregations.first.value_as_string: '2025-01-02T10:00:00.000Z'
      - {do: GET /daily-1/_stats, status: 200, match: {_all.total.search.query_total: 0}}

  - name: a bound counts as it is written
    steps:
      - do: POST /daily-*/_search?sort=at
        body: {query: {range: {at: {gt: '2025-01-01T10:00:00Z', lte: '2025-01-02T10:00:00Z'}}}}
        status: 200
        match: {_shards.skipped: 2, hits.total.value: 1, hits.hits.0._index: daily-2}
      - do: POST /daily-*/_search?sort=at
        body: {query: {range: {at: {gte: '02.01.2025 12', lt: '03.01.2025 12', format: dd.MM.yyyy HH, time_zone: '+02:00'}}}}
        status: 200
        match: {_shards.skipped: 2, hits.total.value: 1, hits.hits.0._index: daily-2}
      - do: POST /daily-*/_search?sort=at
        body: {query: {bool: {should: [{range: {at: {gte: '2025-01-03'}}}, {match: {text: fox}}]}}}
        status: 200
        match: {_shards.skipped: 0, hits.total.value: 3}

  - name: one shard is queried even if none can match
    steps:
      - do: POST /daily-*/_search?sort=at
        body:
          query: {range: {at: {gte: '2030-01-01'}}}
          aggs: {days: {date_histogram: {field: at, calendar_interval: day, extended_bounds: {min: '2030-01-01', max: '2030-01-01'}}}}
        status: 200
        match: {_shards.skipped: 2, hits.total.value: 0, aggregations.days.buckets.0.key_as_string: '2030-01-01T00:00:00.000Z'}
