about: Sorting by _geo_distance, by _script and with numeric_type.
indices: [computed]
scenarios:
  - name: hits are sorted by computed values
    steps:
      - do: PUT /computed
        body:
          mappings:
            properties:
              k: {type: keyword}
              n: {type: long}
              i: {type: integer}
              f: {type: float}
              d: {type: date}
              dn: {type: date_nanos}
              g: {type: geo_point}
        status: 200
      - do: POST /computed/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {k: a, n: 1, i: 2, f: 1.5, d: '2024-01-01', dn: '2024-01-01T00:00:00.000000123Z', g: [13, 52]}
          - {index: {_id: '2'}}
          - {k: [c, b], n: [7, 3], i: 1, f: -2.5, d: '2024-01-11', dn: '2024-01-03', g: [[2, 48], [12, 50]]}
          - {index: {_id: '3'}}
          - {i: 4}
        status: 200
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 51]}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 111195.08025215284, hits.hits.1.sort.0: 130977.31980179281}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 51], unit: km, order: desc}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.0.sort.0: Infinity, hits.hits.1._id: '2', hits.hits.2._id: '1'}
        close: {hits.hits.1.sort.0: 794.6137403234932, hits.hits.2.sort.0: 130.97731980179282}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 51], distance_type: plane}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 111195.08025215284, hits.hits.1.sort.0: 130977.31980179281}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [[12, 51], '40,3', {lat: 1, lon: 2}], mode: avg, distance_type: plane}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 2314039.9615214323, hits.hits.1.sort.0: 2482798.7837331197}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: u33, mode: median}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 23779.633666820744, hits.hits.1.sort.0: 556383.9022463617}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 51], mode: sum}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "sort_mode [sum] isn't supported for sorting by geo distance"
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 99]}}}
        status: 400
        match:
          error.root_cause.0.type: "parse_exception"
          error.root_cause.0.reason: "illegal latitude value [99.0] for [GeoDistanceSort] for field [g]."
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [12, 99], validation_method: coerce}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 5226040.969016005, hits.hits.1.sort.0: 5448558.9075018605}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {zz: [12, 51]}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "failed to find mapper for [zz] for geo distance based sort"
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {zz: [12, 51], ignore_unmapped: true}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.sort.0: "Infinity"
          hits.hits.1._id: "2"
          hits.hits.1.sort.0: "Infinity"
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: "Infinity"
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "Geo distance sorting needs at least one point."
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [1, 2], x: 1}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: '[_geo_distance] does not support [x]'}
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {g: [1, 2], x: '1,2'}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "Trying to reset fieldName to [x], already set to [g]."
      - do: POST /computed/_search
        body: {sort: {_geo_distance: asc}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "No mapping found for [_geo_distance] in order to sort on"
      - do: POST /computed/_search
        body: {sort: {_script: {}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [script, type]'}
      - do: POST /computed/_search
        body: {sort: {_script: {script: '1', type: x}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:41] [_script] failed to parse field [type]"
      - do: POST /computed/_search
        body: {sort: {_script: {script: '1', type: number, x: 1}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:50] [_script] unknown field [x]'}
      - do: POST /computed/_search
        body: {sort: {_script: {script: '1', type: string, mode: avg}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:57] [_script] failed to parse field [mode]"
      - do: POST /computed/_search
        body: {sort: {_script: {script: 'doc[''i''].value * _score', type: number, order: desc}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0.sort.0: 4.0, hits.hits.1.sort.0: 2.0, hits.hits.2.sort.0: 1.0}
      - do: POST /computed/_search
        body: {sort: {_script: {script: '''x'' + doc[''i''].value', type: string}}, search_after: [x1]}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.0.sort.0: x2, hits.hits.1._id: '3', hits.hits.1.sort.0: x4}
      - do: POST /computed/_search
        body: {sort: {n: {numeric_type: double, mode: avg}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 1.0, hits.hits.1.sort.0: 5.0}
      - do: POST /computed/_search
        body: {sort: {f: {numeric_type: long}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "2"
          hits.hits.0.sort.0: -2
          hits.hits.1._id: "1"
          hits.hits.1.sort.0: 1
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: 9223372036854775807
      - do: POST /computed/_search
        body: {sort: {f: {numeric_type: double}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: -2.5, hits.hits.1.sort.0: 1.5}
      - do: POST /computed/_search
        body: {sort: {i: {numeric_type: long}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "2"
          hits.hits.0.sort.0: 1
          hits.hits.1._id: "1"
          hits.hits.1.sort.0: 2
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: 4
      - do: POST /computed/_search
        body: {sort: {d: {numeric_type: date_nanos}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.sort.0: 1704067200000000000
          hits.hits.1._id: "2"
          hits.hits.1.sort.0: 1704931200000000000
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: 9223372036854775807
      - do: POST /computed/_search
        body: {sort: {dn: {numeric_type: date}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.sort.0: 1704067200000
          hits.hits.1._id: "2"
          hits.hits.1.sort.0: 1704240000000
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: 9223372036854775807
      - do: POST /computed/_search
        body: {sort: {dn: {numeric_type: long}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.sort.0: 1704067200000000123
          hits.hits.1._id: "2"
          hits.hits.1.sort.0: 1704240000000000000
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: 9223372036854775807
      - do: POST /computed/_search
        body: {sort: {dn: {numeric_type: double}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 1704067200000.0, hits.hits.1.sort.0: 1704240000000.0}
      - do: POST /computed/_search
        body: {sort: {n: {numeric_type: date_nanos}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "trying to convert a known date time formatter to a nanosecond one, wrong field used?"
      - do: POST /computed/_search
        body: {sort: {n: {numeric_type: unsigned_long}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:30] [field_sort] failed to parse field [numeric_type]"
      - do: POST /computed/_search
        body: {sort: {n: {numeric_type: x}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:30] [field_sort] failed to parse field [numeric_type]"
      - do: POST /computed/_search
        body: {sort: {k: {numeric_type: long}}}
        status: 400
        match:
          error.root_cause.0.type: "query_shard_exception"
          error.root_cause.0.reason: "[numeric_type] option cannot be set on a non-numeric field, got keyword"
      - do: POST /computed/_search
        body: {sort: {d: {numeric_type: date_nanos}}, search_after: ['2024-01-02']}
        status: 200
        length: {hits.hits: 2}
        match:
          hits.hits.0._id: "2"
          hits.hits.0.sort.0: 1704931200000000000
          hits.hits.1._id: "3"
          hits.hits.1.sort.0: 9223372036854775807
  - name: nested documents supply the values
    steps:
      - do: PUT /computed
        body: {mappings: {properties: {i: {type: integer}, o: {type: nested, properties: {x: {type: long}, g: {type: geo_point}}}}}}
        status: 200
      - do: POST /computed/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {i: 1, o: [{x: 5, g: [1, 1]}, {x: 2, g: [3, 3]}]}
          - {index: {_id: '2'}}
          - {i: 2, o: [{x: 3, g: [2, 2]}]}
          - {index: {_id: '3'}}
          - {i: 3}
        status: 200
      - do: POST /computed/_search
        body: {sort: {_script: {script: 'doc[''o.x''].value', type: number, mode: sum, nested: {path: o}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0.sort.0: 3.0, hits.hits.1.sort.0: 7.0, hits.hits.2.sort.0: 1.7976931348623157e+308}
      - do: POST /computed/_search
        body: {sort: {_script: {script: ''''' + doc[''o.x''].value', type: string, order: desc, nested: {path: o}}}}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.sort.0: "5"
          hits.hits.1._id: "2"
          hits.hits.1.sort.0: "3"
          hits.hits.2._id: "3"
          hits.hits.2.sort.0: null
      - do: POST /computed/_search
        body: {sort: {_geo_distance: {o.g: [0, 0], mode: max, nested: {path: o}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3', hits.hits.2.sort.0: Infinity}
        close: {hits.hits.0.sort.0: 314475.2324967229, hits.hits.1.sort.0: 471652.9360993537}

  - name: the filter of a nested sort can look up its terms
    steps:
      - {do: PUT /computed, body: {mappings: {properties: {parts: {type: nested, properties: {n: {type: long}}}}}}, status: 200}
      - do: POST /computed/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {parts: [{n: 1}, {n: 9}], wanted: [5, 9]}
          - {index: {_id: '2'}}
          - {parts: [{n: 2}, {n: 5}]}
        status: 200
      - do: POST /computed/_search
        body: {sort: {parts.n: {nested: {path: parts, filter: {terms: {parts.n: {index: computed, id: '1', path: wanted}}}}}}}
        status: 200
        match: {hits.hits.0.sort: [5], hits.hits.1.sort: [9]}
