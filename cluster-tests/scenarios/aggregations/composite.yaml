about: The composite aggregation, page by page.

indices: [composite-a]

differences:
  - name: filter-holds
    why: OpenSearch counts documents that the filter around the sources leaves out.

before:
  - do: PUT /composite-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          tag: {type: keyword}
          kind: {type: keyword}
          n: {type: integer}
          p: {type: double}
          day: {type: date}
          flag: {type: boolean}
          at: {type: ip}
          geo: {type: geo_point}
          title: {type: text}
    status: 200
  - do: POST /composite-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: a, kind: x, n: 1, p: 0.5, day: '2024-01-01T10:00:00Z', flag: true, at: '10.0.0.1', geo: '10,20'}
      - {index: {}}
      - {tag: [a, b], kind: y, n: 12, p: 1.5, day: '2024-01-01T23:30:00Z', flag: false, at: '10.0.0.2', geo: '10,21'}
      - {index: {}}
      - {tag: b, kind: x, n: 15, p: 2.5, day: '2024-01-03', flag: true}
      - {index: {}}
      - {tag: c, n: 31, p: 0.5, day: '2024-02-01'}
      - {index: {}}
      - {kind: y, n: 1}
    status: 200
    match: {errors: false}

scenarios:
  - name: every combination of values is a bucket, in the order of the keys
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag}}}, {k: {terms: {field: kind}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"t":"b","k":"y"},"buckets":[{"key":{"t":"a","k":"x"},"doc_count":1},{"key":{"t":"a","k":"y"},"doc_count":1},{"key":{"t":"b","k":"x"},"doc_count":1},{"key":{"t":"b","k":"y"},"doc_count":1}]}}}'
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{k: {terms: {field: kind}}}, {n: {histogram: {field: n, interval: 10}}}]}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match:
          aggregations.c:
            after_key: {k: y, n: 10}
            buckets:
              - {key: {k: x, n: 0}, doc_count: 1, s: {value: 1}}
              - {key: {k: x, n: 10}, doc_count: 1, s: {value: 15}}
              - {key: {k: y, n: 0}, doc_count: 1, s: {value: 1}}
              - {key: {k: y, n: 10}, doc_count: 1, s: {value: 12}}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {t: c}, buckets: [{key: {t: a}, doc_count: 2}, {key: {t: b}, doc_count: 2}, {key: {t: c}, doc_count: 1}]}}

  - name: after_key leads to the next page until there is none
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {size: 2, sources: [{t: {terms: {field: tag}}}, {k: {terms: {field: kind}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"t":"a","k":"y"},"buckets":[{"key":{"t":"a","k":"x"},"doc_count":1},{"key":{"t":"a","k":"y"},"doc_count":1}]}}}'
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {size: 2, after: {t: a, k: y}, sources: [{t: {terms: {field: tag}}}, {k: {terms: {field: kind}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"t":"b","k":"y"},"buckets":[{"key":{"t":"b","k":"x"},"doc_count":1},{"key":{"t":"b","k":"y"},"doc_count":1}]}}}'
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {size: 2, after: {t: b, k: y}, sources: [{t: {terms: {field: tag}}}, {k: {terms: {field: kind}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"buckets":[]}}}'
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {size: 2, after: {t: aa, k: ''}, sources: [{t: {terms: {field: tag}}}, {k: {terms: {field: kind}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {t: b, k: y}, buckets: [{key: {t: b, k: x}, doc_count: 1}, {key: {t: b, k: y}, doc_count: 1}]}}

  - name: sources can be ordered each
    steps:
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag, order: desc}}}, {k: {terms: {field: kind, order: asc}}}]}}}}
        status: 200
        match:
          aggregations.c:
            after_key: {t: a, k: y}
            buckets: [{key: {t: b, k: x}, doc_count: 1}, {key: {t: b, k: y}, doc_count: 1}, {key: {t: a, k: x}, doc_count: 1}, {key: {t: a, k: y}, doc_count: 1}]
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {size: 1, after: {n: 10.0}, sources: [{n: {histogram: {field: n, interval: 10, order: desc}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {n: 0}, buckets: [{key: {n: 0}, doc_count: 2}]}}

  - name: sources have keys of their type
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body:
          size: 0
          aggs:
            c:
              composite: {sources: [{a: {terms: {field: n}}}, {b: {terms: {field: p}}}, {c: {terms: {field: flag}}}, {d: {terms: {field: at}}}, {e: {terms: {field: day}}}]}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"a":12,"b":1.5,"c":false,"d":"10.0.0.2","e":1704151800000},"buckets":[{"key":{"a":1,"b":0.5,"c":true,"d":"10.0.0.1","e":1704103200000},"doc_count":1},{"key":{"a":12,"b":1.5,"c":false,"d":"10.0.0.2","e":1704151800000},"doc_count":1}]}}}'
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{n: {histogram: {field: p, interval: 1}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"n":2.0},"buckets":[{"key":{"n":0.0},"doc_count":2},{"key":{"n":1.0},"doc_count":1},{"key":{"n":2.0},"doc_count":1}]}}}'

  - name: dates are in buckets of an interval, a time zone and a format
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{d: {date_histogram: {field: day, calendar_interval: day}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"d":1706745600000},"buckets":[{"key":{"d":1704067200000},"doc_count":2},{"key":{"d":1704240000000},"doc_count":1},{"key":{"d":1706745600000},"doc_count":1}]}}}'
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{d: {date_histogram: {field: day, fixed_interval: '1d', format: yyyy-MM-dd, time_zone: Europe/Berlin}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"d":"2024-02-01"},"buckets":[{"key":{"d":"2024-01-01"},"doc_count":1},{"key":{"d":"2024-01-02"},"doc_count":1},{"key":{"d":"2024-01-03"},"doc_count":1},{"key":{"d":"2024-02-01"},"doc_count":1}]}}}'
      - do: POST /composite-a/_search
        body:
          size: 0
          aggs:
            c:
              composite: {after: {d: '2024-01-02'}, sources: [{d: {date_histogram: {field: day, calendar_interval: '1d', format: yyyy-MM-dd, time_zone: Europe/Berlin}}}]}
        status: 200
        match: {aggregations.c: {after_key: {d: '2024-02-01'}, buckets: [{key: {d: '2024-01-03'}, doc_count: 1}, {key: {d: '2024-02-01'}, doc_count: 1}]}}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {after: {d: 1704067200000}, sources: [{d: {date_histogram: {field: day, calendar_interval: day, order: asc}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {d: 1706745600000}, buckets: [{key: {d: 1704240000000}, doc_count: 1}, {key: {d: 1706745600000}, doc_count: 1}]}}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{d: {date_histogram: {field: day, calendar_interval: month, offset: '+1d'}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {d: 1704153600000}, buckets: [{key: {d: 1701475200000}, doc_count: 2}, {key: {d: 1704153600000}, doc_count: 2}]}}

  - name: documents without a value are left out unless they may be missing
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag, missing_bucket: true}}}, {k: {terms: {field: kind, missing_bucket: true}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"t":"c","k":null},"buckets":[{"key":{"t":null,"k":"y"},"doc_count":1},{"key":{"t":"a","k":"x"},"doc_count":1},{"key":{"t":"a","k":"y"},"doc_count":1},{"key":{"t":"b","k":"x"},"doc_count":1},{"key":{"t":"b","k":"y"},"doc_count":1},{"key":{"t":"c","k":null},"doc_count":1}]}}}'
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag, missing_bucket: true, order: desc}}}]}}}}
        status: 200
        match:
          aggregations.c: {after_key: {t: null}, buckets: [{key: {t: c}, doc_count: 1}, {key: {t: b}, doc_count: 2}, {key: {t: a}, doc_count: 2}, {key: {t: null}, doc_count: 1}]}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag, missing_bucket: true, missing_order: last}}}]}}}}
        status: 200
        match:
          aggregations.c: {after_key: {t: null}, buckets: [{key: {t: a}, doc_count: 2}, {key: {t: b}, doc_count: 2}, {key: {t: c}, doc_count: 1}, {key: {t: null}, doc_count: 1}]}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {field: tag, missing_bucket: true, missing_order: first, order: desc}}}]}}}}
        status: 200
        match:
          aggregations.c: {after_key: {t: a}, buckets: [{key: {t: null}, doc_count: 1}, {key: {t: c}, doc_count: 1}, {key: {t: b}, doc_count: 2}, {key: {t: a}, doc_count: 2}]}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {after: {t: null}, sources: [{t: {terms: {field: tag, missing_bucket: true}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {t: c}, buckets: [{key: {t: a}, doc_count: 2}, {key: {t: b}, doc_count: 2}, {key: {t: c}, doc_count: 1}]}}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {histogram: {field: p, interval: 1, missing_bucket: true}}}]}}}}
        status: 200
        match:
          aggregations.c: {after_key: {t: 2}, buckets: [{key: {t: null}, doc_count: 1}, {key: {t: 0}, doc_count: 2}, {key: {t: 1}, doc_count: 1}, {key: {t: 2}, doc_count: 1}]}
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{z: {terms: {field: zz, missing_bucket: true}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {z: null}, buckets: [{key: {z: null}, doc_count: 5}]}}
      - {do: 'POST /composite-a/_search?filter_path=aggregations', body: {size: 0, aggs: {c: {composite: {sources: [{z: {terms: {field: zz}}}]}}}}, status: 200, text: '{"aggregations":{"c":{"buckets":[]}}}'}

  - name: geo points are in tiles
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {c: {composite: {sources: [{g: {geotile_grid: {field: geo, precision: 8}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"after_key":{"g":"8/142/120"},"buckets":[{"key":{"g":"8/142/120"},"doc_count":2}]}}}'

  - name: nothing gives no buckets, and typed_keys and meta are as usual
    steps:
      - do: POST /composite-a/_search?filter_path=aggregations
        body: {size: 0, query: {match_none: {}}, aggs: {c: {composite: {sources: [{t: {terms: {field: tag}}}]}}}}
        status: 200
        text: '{"aggregations":{"c":{"buckets":[]}}}'
      - do: POST /composite-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {c: {composite: {size: 1, sources: [{t: {terms: {field: tag}}}]}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"composite#c":{"meta":{"x":1},"after_key":{"t":"a"},"buckets":[{"key":{"t":"a"},"doc_count":2}]}}}'

  - name: a script is a source too
    steps:
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {c: {composite: {sources: [{t: {terms: {script: "doc['n'].value % 2"}}}]}}}}
        status: 200
        match: {aggregations.c: {after_key: {t: '1'}, buckets: [{key: {t: '0'}, doc_count: 1}, {key: {t: '1'}, doc_count: 4}]}}

  - name: a composite may stand below a filter
    steps:
      - do: POST /composite-a/_search
        body: {size: 0, aggs: {f: {filter: {term: {tag: a}}, aggs: {c: {composite: {sources: [{t: {terms: {field: tag}}}]}}}}}}
        differs:
          name: filter-holds
          tandem: {status: 200, match: {"aggregations.f.c": {"after_key": {"t": "b"}, "buckets": [{"key": {"t": "a"}, "doc_count": 2}, {"key": {"t": "b"}, "doc_count": 1}]}}}
          opensearch:
            status: 200
            match: {aggregations.f.c: {after_key: {t: c}, buckets: [{key: {t: a}, doc_count: 2}, {key: {t: b}, doc_count: 2}, {key: {t: c}, doc_count: 1}]}}
