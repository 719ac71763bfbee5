about: The date_histogram aggregation.

indices: [datehisto-a]

differences:
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - do: PUT /datehisto-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          day: {type: date}
          'nano': {type: date_nanos}
          month: {type: date, format: yyyy/MM}
          n: {type: integer}
          tag: {type: keyword}
          flag: {type: boolean}
          r: {type: date_range}
    status: 200
  - do: POST /datehisto-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {day: '2024-01-01T00:30:00Z', 'nano': '2024-01-01T00:30:00.123456789Z', month: '2024/01', n: 1, tag: a, r: {gte: '2024-01-01', lt: '2024-01-03'}}
      - {index: {}}
      - {day: '2024-01-01T23:59:59.999Z', 'nano': '2024-01-01T23:59:59.999999999Z', month: '2024/01', n: 2, tag: b}
      - {index: {}}
      - {day: ['2024-01-02T12:00:00Z', '2024-01-02T13:00:00Z'], n: 3, tag: a}
      - {index: {}}
      - {day: '2024-01-05', month: '2024/03', n: 4, tag: a}
      - {index: {}}
      - {n: 5, tag: c}
    status: 200
    match: {errors: false}

scenarios:
  - name: days are buckets in their order, with those between that are empty
    steps:
      - do: POST /datehisto-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key_as_string":"2024-01-01T00:00:00.000Z","key":1704067200000,"doc_count":2},{"key_as_string":"2024-01-02T00:00:00.000Z","key":1704153600000,"doc_count":1},{"key_as_string":"2024-01-03T00:00:00.000Z","key":1704240000000,"doc_count":0},{"key_as_string":"2024-01-04T00:00:00.000Z","key":1704326400000,"doc_count":0},{"key_as_string":"2024-01-05T00:00:00.000Z","key":1704412800000,"doc_count":1}]}}}'
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, fixed_interval: '1d'}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, query: {term: {tag: a}}, aggs: {t: {date_histogram: {field: day, fixed_interval: '12h'}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 1, s: {value: 1}}
            - {key_as_string: '2024-01-01T12:00:00.000Z', key: 1704110400000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-02T12:00:00.000Z', key: 1704196800000, doc_count: 1, s: {value: 3}}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-03T12:00:00.000Z', key: 1704283200000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-04T12:00:00.000Z', key: 1704369600000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1, s: {value: 4}}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: 'nano', calendar_interval: day}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}]}
      - {do: POST /datehisto-a/_search, body: {size: 0, aggs: {t: {date_histogram: {field: n, calendar_interval: day}}}}, status: 200, match: {aggregations.t.buckets: [{key: 0, doc_count: 5}]}}

  - name: keys are written in the format of the field or of the request
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: month, calendar_interval: month}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024/01', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024/02', key: 1706745600000, doc_count: 0}
            - {key_as_string: '2024/03', key: 1709251200000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, format: yyyy-MM-dd, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-05', key: 1704412800000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month, format: MMM yyyy}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: Jan 2024, key: 1704067200000, doc_count: 4}]}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, format: epoch_millis, min_doc_count: 2}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '1704067200000', key: 1704067200000, doc_count: 2}]}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: week, format: "YYYY-'W'ww-e", min_doc_count: 2}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '2024-W01-1', key: 1704067200000, doc_count: 4}]}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month, format: 'basic_date||yyyy'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '20240101', key: 1704067200000, doc_count: 4}]}

  - name: keyed buckets are an object
    steps:
      - do: POST /datehisto-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, keyed: true, min_doc_count: 1}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"2024-01-01T00:00:00.000Z":{"key_as_string":"2024-01-01T00:00:00.000Z","key":1704067200000,"doc_count":2},"2024-01-02T00:00:00.000Z":{"key_as_string":"2024-01-02T00:00:00.000Z","key":1704153600000,"doc_count":1},"2024-01-05T00:00:00.000Z":{"key_as_string":"2024-01-05T00:00:00.000Z","key":1704412800000,"doc_count":1}}}}}'
      - do: POST /datehisto-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month, keyed: true, format: yyyy-MM}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"2024-01":{"key_as_string":"2024-01","key":1704067200000,"doc_count":4,"s":{"value":10.0}}}}}}'

  - name: min_doc_count leaves out small buckets
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, min_doc_count: 2}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}]}

  - name: buckets can be ordered
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: {_key: desc}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: {_count: desc}, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: {_count: asc}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: {s: desc}, min_doc_count: 1}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1, s: {value: 4}}
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2, s: {value: 3}}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1, s: {value: 3}}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: [{s: desc}, {_key: desc}]}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1, s: {value: 4}}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1, s: {value: 3}}
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2, s: {value: 3}}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0, s: {value: 0}}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0, s: {value: 0}}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, order: {zz: desc}}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match:
          error.root_cause.0.reason: 'Invalid aggregation order path [zz]. The provided aggregation [zz] either does not exist, or is a pipeline aggregation and cannot be used to sort the buckets.'
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}

  - name: documents without a date get the one given as missing
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, missing: '2024-01-06'}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 0}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
            - {key_as_string: '2024-01-06T00:00:00.000Z', key: 1704499200000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, missing: '2024-01-01||+1d', min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 2}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: month, calendar_interval: month, missing: '2024/02'}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024/01', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024/02', key: 1706745600000, doc_count: 2}
            - {key_as_string: '2024/03', key: 1709251200000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: parse_exception}
        match:
          error.root_cause.0.reason: 'failed to parse date field [x] with format [strict_date_optional_time||epoch_millis]: [failed to parse date field [x] with format [strict_date_optional_time||epoch_millis]]'

  - name: an offset moves the beginning of the buckets
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, offset: '+6h', min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2023-12-31T06:00:00.000Z', key: 1704002400000, doc_count: 1}
            - {key_as_string: '2024-01-01T06:00:00.000Z', key: 1704088800000, doc_count: 1}
            - {key_as_string: '2024-01-02T06:00:00.000Z', key: 1704175200000, doc_count: 1}
            - {key_as_string: '2024-01-04T06:00:00.000Z', key: 1704348000000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, offset: '-6h', min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2023-12-31T18:00:00.000Z', key: 1704045600000, doc_count: 1}
            - {key_as_string: '2024-01-01T18:00:00.000Z', key: 1704132000000, doc_count: 2}
            - {key_as_string: '2024-01-04T18:00:00.000Z', key: 1704391200000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, offset: '1h', min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2023-12-31T01:00:00.000Z', key: 1703984400000, doc_count: 1}
            - {key_as_string: '2024-01-01T01:00:00.000Z', key: 1704070800000, doc_count: 1}
            - {key_as_string: '2024-01-02T01:00:00.000Z', key: 1704157200000, doc_count: 1}
            - {key_as_string: '2024-01-04T01:00:00.000Z', key: 1704330000000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: day, offset: 3600000, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2023-12-31T01:00:00.000Z', key: 1703984400000, doc_count: 1}
            - {key_as_string: '2024-01-01T01:00:00.000Z', key: 1704070800000, doc_count: 1}
            - {key_as_string: '2024-01-02T01:00:00.000Z', key: 1704157200000, doc_count: 1}
            - {key_as_string: '2024-01-04T01:00:00.000Z', key: 1704330000000, doc_count: 1}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month, offset: '+1d'}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key_as_string: '2023-12-02T00:00:00.000Z', key: 1701475200000, doc_count: 2}, {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 2}]
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, fixed_interval: '2d', offset: '1d'}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 3}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1}

  - name: a field without a mapping or without values has no buckets
    steps:
      - {do: 'POST /datehisto-a/_search?filter_path=aggregations', body: {size: 0, aggs: {t: {date_histogram: {field: zz, calendar_interval: day}}}}, status: 200, text: '{"aggregations":{"t":{"buckets":[]}}}'}
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: zz, calendar_interval: day, missing: '2024-01-01'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 5}]}
      - do: POST /datehisto-a/_search?filter_path=aggregations
        body: {size: 0, query: {term: {tag: c}}, aggs: {t: {date_histogram: {field: day, calendar_interval: day}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[]}}}'
      - {do: 'POST /datehisto-a/_search?filter_path=aggregations', body: {size: 0, aggs: {t: {date_histogram: {field: zz, calendar_interval: day, keyed: true}}}}, status: 200, text: '{"aggregations":{"t":{"buckets":{}}}}'}

  - name: a range of dates counts in every bucket that it touches
    steps:
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: r, calendar_interval: day}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 1}, {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1}]

  - name: a script gives the dates
    steps:
      - do: POST /datehisto-a/_search
        body:
          size: 0
          aggs: {t: {date_histogram: {script: "doc['day'].size() == 0 ? 0L : doc['day'].value.toInstant().toEpochMilli()", calendar_interval: year, min_doc_count: 1}}}
        status: 200
        match:
          aggregations.t.buckets: [{key_as_string: '1970-01-01T00:00:00.000Z', key: 0, doc_count: 1}, {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 4}]
      - do: POST /datehisto-a/_search
        body: {size: 0, aggs: {t: {date_histogram: {field: day, script: _value + 86400000L, calendar_interval: day, min_doc_count: 1}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 2}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 1}
            - {key_as_string: '2024-01-06T00:00:00.000Z', key: 1704499200000, doc_count: 1}

  - name: typed_keys and meta
    steps:
      - do: POST /datehisto-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {t: {date_histogram: {field: day, calendar_interval: month}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"date_histogram#t":{"meta":{"x":1},"buckets":[{"key_as_string":"2024-01-01T00:00:00.000Z","key":1704067200000,"doc_count":4}]}}}'
