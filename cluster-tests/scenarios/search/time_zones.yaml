about: Week dates, zone ids, and local times that come twice or not at all.

indices: [zones]

before:
  - {do: PUT /zones, body: {settings: {number_of_replicas: 0}, mappings: {properties: {d: {type: date}}}}, status: 200}
  - do: POST /zones/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {d: '2026-10-25T00:30:00Z'}
      - {index: {_id: '2'}}
      - {d: '2026-10-25T01:30:00Z'}
      - {index: {_id: '3'}}
      - {d: '2026-11-01T05:30:00Z'}
      - {index: {_id: '4'}}
      - {d: '2026-11-01T06:30:00Z'}
      - {index: {_id: '5'}}
      - {d: '2026-03-08T07:30:00Z'}
      - {index: {_id: '6'}}
      - {d: '2027-01-03T12:30:00Z'}
    status: 200
    match: {errors: false}

scenarios:
  - name: an hour that comes twice is rounded within itself
    steps:
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-10-25T00:40:00Z||/h', lte: '2026-10-25T00:40:00Z||/h', time_zone: Europe/Berlin}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-10-25T01:40:00Z||/h', lte: '2026-10-25T01:40:00Z||/h', time_zone: Europe/Berlin}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-11-01T05:40:00Z||/h', lte: '2026-11-01T05:40:00Z||/h', time_zone: America/New_York}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-11-01T06:40:00Z||/h', lte: '2026-11-01T06:40:00Z||/h', time_zone: America/New_York}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '4'}

  - name: a local time is the earlier of two, and moves forward out of a gap
    steps:
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-10-25T02:30', lte: '2026-10-25T02:30', time_zone: Europe/Berlin}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2026-03-08T02:30', lte: '2026-03-08T02:30', time_zone: America/New_York}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '5'}

  - name: zone ids may have signs
    steps:
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2027-01-03T07:30', lte: '2027-01-03T07:30', time_zone: America/Port-au-Prince}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '6'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2027-01-03T07:30', lte: '2027-01-03T07:30', time_zone: Etc/GMT+5}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '6'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2027-01-03T07:30', lte: '2027-01-03T07:30', time_zone: GMT-5}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '6'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2027-01-03T07:30', lte: '2027-01-03T07:30', time_zone: 'UTC-05:00'}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '6'}
      - do: POST /zones/_search
        body: {query: {range: {d: {gte: '2027-01-03T07:30', lte: '2027-01-03T07:30', time_zone: '-5'}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '6'}

  - name: weeks begin on Monday, and the first has four days
    steps:
      - do: POST /zones/_search
        body: {query: {ids: {values: ['6']}}, docvalue_fields: [{field: d, format: YYYY.ww.e}]}
        status: 200
        match: {hits.hits.0.fields.d: ['2026.53.7']}
      - {do: PUT /zones/_mapping, body: {properties: {w: {type: date, format: YYYY-ww-e||YYYY-ww-EEE}}}, status: 200}
      - {do: 'POST /zones/_bulk?refresh=true', lines: [{index: {_id: '7'}}, {w: ['2026-53-7', '2027-01-Tue']}], status: 200, match: {errors: false}}
      - do: POST /zones/_search
        body: {query: {ids: {values: ['7']}}, docvalue_fields: [{field: w, format: date}]}
        status: 200
        match: {hits.hits.0.fields.w: ['2027-01-03', '2027-01-05']}

  - name: an aggregation takes an offset without a colon
    steps:
      - do: POST /zones/_search
        body: {size: 0, aggs: {years: {date_histogram: {field: d, calendar_interval: year, time_zone: '+0530'}}}}
        status: 200
        match: {aggregations.years.buckets.0.key_as_string: '2026-01-01T00:00:00.000+05:30'}
