about: What each ingest processor makes of a document, and how it fails.

indices: []

scenarios:
  - name: fields are set, moved and removed
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a.b, value: 1}}, {set: {field: c, value: '{{x}}-{{{x}}}-{{y.0}}-{{nope}}'}}, {set: {field: '{{k}}', value: {'{{k}}': ['{{k}}', 2.5, true, null]}}}]}, docs: [{_source: {x: a"b, y: [7], k: key}}, {_source: {a: 5, k: k}}, {_source: {a: null, k: k}}, {_source: {a: [1], k: k}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: {b: 1}, c: a\"b-a"b-7-, x: a"b, y: [7], k: key, key: {key: [key, 2.5, true, null]}}, docs.1.error.reason: 'cannot set [b] with parent object of type [java.lang.Integer] as part of path [a.b]', docs.2.error.reason: 'cannot set [b] with null parent as part of path [a.b]', docs.3.error.reason: '[b] is not an integer, cannot be used as an index as part of path [a.b]', docs.4.error.reason: path cannot be null nor empty}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: new, override: false}}]}, docs: [{_source: {a: old}}, {_source: {a: null}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: old}, docs.1.doc._source: {a: new}, docs.2.doc._source: {a: new}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: '{{b}}', ignore_empty_value: true}}]}, docs: [{_source: {}}, {_source: {b: x}}]}
        status: 200
        match: {docs.0.doc._source: {}, docs.1.doc._source: {a: x, b: x}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a.1, value: x}}]}, docs: [{_source: {a: [1, 2]}}, {_source: {a: [1]}}, {_source: {a: text}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: [1, x]}, docs.1.error.reason: '[1] is out of bounds for array with length [1] as part of path [a.1]', docs.2.error.reason: 'cannot set [1] with parent object of type [java.lang.String] as part of path [a.1]', docs.3.doc._source: {a: {'1': x}}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a.1.b, value: x}}]}, docs: [{_source: {a: [1, {}]}}, {_source: {a: [1]}}, {_source: {a: [1, 2]}}]}
        status: 200
        match: {docs.0.doc._source: {a: [1, {b: x}]}, docs.1.error.reason: '[1] is out of bounds for array with length [1] as part of path [a.1.b]', docs.2.error.reason: 'cannot set [b] with parent object of type [java.lang.Integer] as part of path [a.1.b]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: _index, value: other}}, {set: {field: _id, value: '7'}}, {set: {field: _routing, value: r}}, {set: {field: _version, value: 5}}, {set: {field: _version_type, value: external}}, {set: {field: _source.s, value: '{{_index}} {{_source.n}}'}}, {set: {field: _ingest.note, value: n}}]}, docs: [{_source: {n: 1}}]}
        status: 200
        match: {docs.0.doc._source: {s: other 1, n: 1}, docs.0.doc._index: other, docs.0.doc._id: '7', docs.0.doc._routing: r, docs.0.doc._version: '5', docs.0.doc._version_type: external, docs.0.doc._ingest.note: n}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{append: {field: a, value: [x, '{{b}}']}}]}, docs: [{_source: {b: y}}, {_source: {a: x, b: y}}, {_source: {a: [z], b: y}}, {_source: {a: null, b: y}}]}
        status: 200
        match: {docs.0.doc._source: {a: [x, y], b: y}, docs.1.doc._source: {a: [x, x, y], b: y}, docs.2.doc._source: {a: [z, x, y], b: y}, docs.3.doc._source: {a: [null, x, y], b: y}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{append: {field: a, value: [x, x], allow_duplicates: false}}]}, docs: [{_source: {}}, {_source: {a: x}}, {_source: {a: [x, y]}}, {_source: {a: y}}]}
        status: 200
        match: {docs.0.doc._source: {a: [x, x]}, docs.1.doc._source: {a: x}, docs.2.doc._source: {a: [x, y]}, docs.3.doc._source: {a: [y, x]}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: [a, b.c, l.0]}}]}, docs: [{_source: {a: 1, b: {c: 1, d: 2}, l: [1, 2]}}, {_source: {a: 1}}, {_source: {a: 1, b: 5}}]}
        status: 200
        match: {docs.0.doc._source: {b: {d: 2}, l: [2]}, docs.1.error.reason: 'field [b.c] doesn''t exist', docs.2.error.reason: 'field [b.c] doesn''t exist'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: a, ignore_missing: true}}, {remove: {field: '{{no}}', ignore_missing: true}}]}, docs: [{_source: {b: 1}}]}
        status: 200
        match: {docs.0.doc._source: {b: 1}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: '{{no}}'}}]}, docs: [{_source: {b: 1}}]}
        status: 200
        match: {docs.0.error.reason: field path cannot be null nor empty}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: _index}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: 'cannot remove metadata field [_index]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: _id}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {exclude_field: [a, '{{k}}']}}]}, docs: [{_source: {a: 1, b: 2, c: 3, k: c}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1, c: 3}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove_by_pattern: {field_pattern: [a*, '*z']}}]}, docs: [{_source: {ab: 1, b: 2, cz: 3, _x: 1}}]}
        status: 200
        match: {docs.0.doc._source: {_x: 1, b: 2}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove_by_pattern: {exclude_field_pattern: a*}}]}, docs: [{_source: {ab: 1, b: 2, _x: 1}}]}
        status: 200
        match: {docs.0.doc._source: {ab: 1}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{rename: {field: a, target_field: b.c}}]}, docs: [{_source: {a: 1}}, {_source: {a: null}}, {_source: {}}, {_source: {a: 1, b: {c: 2}}}, {_source: {a: 1, b: 2}}]}
        status: 200
        match: {docs.0.doc._source: {b: {c: 1}}, docs.1.doc._source: {b: {c: null}}, docs.2.error.reason: 'field [a] doesn''t exist', docs.3.error.reason: 'field [b.c] already exists', docs.4.error.reason: 'cannot set [c] with parent object of type [java.lang.Integer] as part of path [b.c]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{rename: {field: a, target_field: a.b}}, {rename: {field: 'no', target_field: x, ignore_missing: true}}, {rename: {field: c, target_field: d, override_target: true}}]}, docs: [{_source: {a: 1, c: 1, d: 2}}]}
        status: 200
        match: {docs.0.doc._source: {a: {b: 1}, d: 1}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{rename: {field: a, target_field: l.5}}]}, docs: [{_source: {a: 1, l: [1]}}]}
        status: 200
        match: {docs.0.error.reason: '[5] is out of bounds for array with length [1] as part of path [l.5]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{rename: {field: '{{no}}', target_field: x}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: field path cannot be null nor empty}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: a, target_field: b}}, {set: {field: b.x, value: 2}}]}, docs: [{_source: {a: {x: 1}}}, {_source: {}}, {_source: {a: 1, b: 2}}]}
        status: 200
        match: {docs.0.doc._source: {a: {x: 1}, b: {x: 2}}, docs.1.error.reason: 'source field [a] doesn''t exist', docs.2.error.reason: 'target field [b] already exists'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: a, target_field: b, remove_source: true, override_target: true, ignore_missing: true}}]}, docs: [{_source: {a: 1, b: 2}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {b: 1}, docs.1.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: a, target_field: a}}]}, docs: [{_source: {a: 1}}]}
        status: 200
        match: {docs.0.error.reason: source field path and target field path cannot be same}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: '{{no}}', target_field: a}}]}, docs: [{_source: {a: 1}}]}
        status: 200
        match: {docs.0.error.reason: source field path cannot be null nor empty}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: a, target_field: '{{no}}'}}]}, docs: [{_source: {a: 1}}]}
        status: 200
        match: {docs.0.error.reason: target field path cannot be null nor empty}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dot_expander: {field: a.b}}]}, docs: [{_source: {a.b: 1}}, {_source: {a.b: 1, a: {b: 2}}}, {_source: {a.b: 1, a: 5}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: {b: 1}}, docs.1.doc._source: {a: {b: [2, 1]}}, docs.2.error.reason: 'cannot expend [a.b], because [a] is not an object field, but a value field', docs.3.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dot_expander: {field: b.c, path: a}}]}, docs: [{_source: {a: {b.c: 1}}}, {_source: {}}, {_source: {a: 1}}]}
        status: 200
        match: {docs.0.doc._source: {a: {b: {c: 1}}}, docs.1.error.reason: 'field [a] not present as part of path [a]', docs.2.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.util.Map]'}

  - name: strings are changed, split and joined
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{lowercase: {field: a}}, {uppercase: {field: a, target_field: u}}, {trim: {field: u}}]}, docs: [{_source: {a: ' Straße '}}, {_source: {a: [A, B]}}, {_source: {a: [A, 1]}}, {_source: {a: 1}}, {_source: {a: null}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: ' straße ', u: STRASSE}, docs.1.doc._source: {a: [a, b], u: [A, B]}, docs.2.error.reason: 'value [1] of type [java.lang.Integer] in list field [a] cannot be cast to [java.lang.String]', docs.3.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.lang.String]', docs.4.error.reason: 'field [a] is null, cannot process it.', docs.5.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{lowercase: {field: a.b, ignore_missing: true}}]}, docs: [{_source: {}}, {_source: {a: {b: null}}}, {_source: {a: 1}}, {_source: {a: [1]}}]}
        status: 200
        match: {docs.0.doc._source: {}, docs.1.doc._source: {a: {b: null}}, docs.2.doc._source: {a: 1}, docs.3.doc._source: {a: [1]}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{lowercase: {field: a.b}}]}, docs: [{_source: {}}, {_source: {a: null}}, {_source: {a: 1}}, {_source: {a: [1]}}]}
        status: 200
        match: {docs.0.error.reason: 'field [a] not present as part of path [a.b]', docs.1.error.reason: 'cannot resolve [b] from null as part of path [a.b]', docs.2.error.reason: 'cannot resolve [b] from object of type [java.lang.Integer] as part of path [a.b]', docs.3.error.reason: '[b] is not an integer, cannot be used as an index as part of path [a.b]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{lowercase: {field: a.3}}]}, docs: [{_source: {a: [1]}}]}
        status: 200
        match: {docs.0.error.reason: '[3] is out of bounds for array with length [1] as part of path [a.3]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{bytes: {field: a}}]}, docs: [{_source: {a: 1kb}}, {_source: {a: 1.5MB}}, {_source: {a: '12'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1024}, docs.1.error.reason: 'Failed to parse bytes value [1.5MB]. Fractional bytes values have been deprecated since Legacy 6.2. Use non-fractional bytes values instead: found for setting [Ingest Field]', docs.1.error.type: parse_exception, docs.2.error.reason: 'failed to parse setting [Ingest Field] with value [12] as a size in bytes: unit is missing or unrecognized', docs.2.error.type: parse_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{urldecode: {field: a}}]}, docs: [{_source: {a: a+b%20%C3%A4}}, {_source: {a: '%zz'}}, {_source: {a: a%2}}]}
        status: 200
        match: {docs.0.doc._source: {a: a b ä}, docs.1.error.reason: 'URLDecoder: Illegal hex characters in escape (%) pattern - not a hexadecimal digit: "z" = 122', docs.2.error.reason: 'URLDecoder: Incomplete trailing escape (%) pattern'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{html_strip: {field: a}}]}, docs: [{_source: {a: <p>a &amp; <b>b</b></p><script>x</script>}}, {_source: {a: a &amp; b}}]}
        status: 200
        match: {docs.0.doc._source: {a: '

      a & b


      '}, docs.1.doc._source: {a: a &amp; b}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{gsub: {field: a, pattern: '(\d+)-(?<w>\w)', replacement: $2$1\$}}]}, docs: [{_source: {a: 12-a 3-b}}, {_source: {a: [1-x]}}]}
        status: 200
        match: {docs.0.doc._source: {a: a12$ b3$}, docs.1.doc._source: {a: [x1$]}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{gsub: {field: a, pattern: x*, replacement: '-'}}]}, docs: [{_source: {a: axb}}]}
        status: 200
        match: {docs.0.doc._source: {a: -a--b-}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{split: {field: a, separator: '\s*,\s*'}}]}, docs: [{_source: {a: ',a , b,,c,,'}}, {_source: {a: ''}}, {_source: {a: 1}}, {_source: {a: null}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: ['', a, b, '', c]}, docs.1.doc._source: {a: ['']}, docs.2.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.lang.String]', docs.3.error.reason: 'field [a] is null, cannot split.', docs.4.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{split: {field: a, separator: ',', preserve_trailing: true, target_field: b}}]}, docs: [{_source: {a: 'a,,'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'a,,', b: [a, '', '']}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{split: {field: a, separator: ''}}]}, docs: [{_source: {a: abc}}]}
        status: 200
        match: {docs.0.doc._source: {a: [a, b, c]}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{join: {field: a, separator: '-'}}]}, docs: [{_source: {a: [a, 1, 2.5, true, [1, 2]]}}, {_source: {a: x}}, {_source: {a: null}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'a-1-2.5-true-[1, 2]'}, docs.1.error.reason: 'field [a] of type [java.lang.String] cannot be cast to [java.util.List]', docs.2.error.reason: 'field [a] is null, cannot join.'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{sort: {field: a}}, {sort: {field: a, order: desc, target_field: b}}]}, docs: [{_source: {a: [3, 1, 2]}}, {_source: {a: [b, B, a]}}, {_source: {a: [2.5, 1.5]}}, {_source: {a: null}}, {_source: {a: 1}}]}
        status: 200
        match: {docs.0.doc._source: {a: [1, 2, 3], b: [3, 2, 1]}, docs.1.doc._source: {a: [B, a, b], b: [b, a, B]}, docs.2.doc._source: {a: [1.5, 2.5], b: [2.5, 1.5]}, docs.3.error.reason: 'field [a] is null, cannot sort.', docs.4.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.util.List]'}

  - name: values are converted
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: integer}}]}, docs: [{_source: {a: '12'}}, {_source: {a: '0x1F'}}, {_source: {a: '-0x1f'}}, {_source: {a: '010'}}, {_source: {a: '+5'}}, {_source: {a: 5}}, {_source: {a: 1.5}}, {_source: {a: '3000000000'}}, {_source: {a: ['1', '2']}}, {_source: {a: null}}, {_source: {a: ' 1'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 12}, docs.1.doc._source: {a: 31}, docs.2.doc._source: {a: -31}, docs.3.doc._source: {a: 10}, docs.4.doc._source: {a: 5}, docs.5.doc._source: {a: 5}, docs.6.error.reason: 'unable to convert [1.5] to integer', docs.7.error.reason: 'unable to convert [3000000000] to integer', docs.8.doc._source: {a: [1, 2]}, docs.9.error.reason: 'Field [a] is null, cannot be converted to type [integer]', docs.10.error.reason: 'unable to convert [ 1] to integer'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: long}}]}, docs: [{_source: {a: '3000000000'}}, {_source: {a: x}}, {_source: {a: '0x10'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 3000000000}, docs.1.error.reason: 'unable to convert [x] to long', docs.2.doc._source: {a: 16}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: float}}]}, docs: [{_source: {a: '1.1'}}, {_source: {a: 3}}, {_source: {a: 1e3}}, {_source: {a: ' 2.5f '}}, {_source: {a: x}}, {_source: {a: inf}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1.1}, docs.1.doc._source: {a: 3.0}, docs.2.doc._source: {a: 1000.0}, docs.3.doc._source: {a: 2.5}, docs.4.error.reason: 'unable to convert [x] to float', docs.5.error.reason: 'unable to convert [inf] to float'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: double}}]}, docs: [{_source: {a: '1.1'}}, {_source: {a: 3}}, {_source: {a: x}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1.1}, docs.1.doc._source: {a: 3.0}, docs.2.error.reason: 'unable to convert [x] to double'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: boolean}}]}, docs: [{_source: {a: 'TRUE'}}, {_source: {a: false}}, {_source: {a: 'yes'}}]}
        status: 200
        match: {docs.0.doc._source: {a: true}, docs.1.doc._source: {a: false}, docs.2.error.reason: '[yes] is not a boolean value, cannot convert to boolean'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: string}}]}, docs: [{_source: {a: 1}}, {_source: {a: 1.5}}, {_source: {a: true}}, {_source: {a: [1, [2]]}}, {_source: {a: {k: 1}}}]}
        status: 200
        match: {docs.0.doc._source: {a: '1'}, docs.1.doc._source: {a: '1.5'}, docs.2.doc._source: {a: 'true'}, docs.3.doc._source: {a: ['1', '[2]']}, docs.4.doc._source: {a: '{k=1}'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: auto}}]}, docs: [{_source: {a: '1'}}, {_source: {a: '3000000000'}}, {_source: {a: '1.5'}}, {_source: {a: 'true'}}, {_source: {a: x}}, {_source: {a: 7}}, {_source: {a: '0.1234567890123'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1}, docs.1.doc._source: {a: 3000000000}, docs.2.doc._source: {a: 1.5}, docs.3.doc._source: {a: true}, docs.4.doc._source: {a: x}, docs.5.doc._source: {a: 7}, docs.6.doc._source: {a: 0.12345679}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: ip}}]}, docs: [{_source: {a: 10.0.0.1}}, {_source: {a: '::1'}}, {_source: {a: 10.0.0}}, {_source: {a: 5}}]}
        status: 200
        match: {docs.0.doc._source: {a: 10.0.0.1}, docs.1.doc._source: {a: '::1'}, docs.2.error.reason: '[10.0.0] is not a valid ipv4/ipv6 address', docs.3.error.reason: '[5] is not a valid ipv4/ipv6 address'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: integer, ignore_missing: true, target_field: b}}]}, docs: [{_source: {}}, {_source: {a: null}}, {_source: {a: '1'}}]}
        status: 200
        match: {docs.0.doc._source: {}, docs.1.doc._source: {a: null}, docs.2.doc._source: {a: '1', b: 1}}

  - name: JSON, pairs and separated values are parsed
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{json: {field: a}}]}, docs: [{_source: {a: '{"b":[1,2.5,null]}'}}, {_source: {a: '12'}}, {_source: {a: '"x"'}}, {_source: {a: 'null'}}, {_source: {a: 'true'}}, {_source: {a: 5}}, {_source: {a: null}}, {_source: {a: ''}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: {b: [1, 2.5, null]}}, docs.1.doc._source: {a: 12}, docs.2.doc._source: {a: x}, docs.3.doc._source: {a: null}, docs.4.doc._source: {a: true}, docs.5.doc._source: {a: 5}, docs.6.doc._source: {a: null}, docs.7.doc._source: {a: null}, docs.8.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{json: {field: a, add_to_root: true}}]}, docs: [{_source: {a: '{"b":1,"c":{"d":1}}', c: {e: 1}}}, {_source: {a: '[1]'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '{"b":1,"c":{"d":1}}', b: 1, c: {d: 1}}, docs.1.error.reason: cannot add non-map fields to root of document}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{kv: {field: a, field_split: ' ', value_split: '='}}]}, docs: [{_source: {a: x=1 y=2=3 x=4 p.q=}}, {_source: {a: x=1 y}}, {_source: {a: null}}, {_source: {}}, {_source: {a: 1}}]}
        status: 200
        match: {docs.0.doc._source: {x: ['1', '4'], p: {q: ''}, a: x=1 y=2=3 x=4 p.q=, y: 2=3}, docs.1.error.reason: 'field [a] does not contain value_split [=]', docs.2.error.reason: 'field [a] is null, cannot extract key-value pairs. ', docs.3.error.reason: 'field [a] doesn''t exist', docs.4.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.lang.String]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{kv: {field: a, field_split: '&', value_split: ':', target_field: t, prefix: p_, trim_key: ' <>', trim_value: ' ', strip_brackets: true, exclude_keys: [z]}}]}, docs: [{_source: {a: '<x> :(1)& y:"2"&z:3&w: [4] '}}]}
        status: 200
        match: {docs.0.doc._source: {a: '<x> :(1)& y:"2"&z:3&w: [4] ', t: {p_x: '1', p_w: '[4]', p_y: '2'}}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{kv: {field: a, field_split: ' ', value_split: '=', include_keys: [x], ignore_missing: true}}]}, docs: [{_source: {a: x=1 y=2}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {x: '1', a: x=1 y=2}, docs.1.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{csv: {field: a, target_fields: [x, y, z]}}]}, docs: [{_source: {a: '1,"a ""b"", c",3,4'}}, {_source: {a: '1,,'}}, {_source: {a: ' 1 , 2'}}, {_source: {a: '1,"2'}}, {_source: {a: '1,a"b'}}, {_source: {a: '1,"a" x,3'}}, {_source: {a: '1, "a" ,3'}}, {_source: {a: '""'}}, {_source: {a: ''}}, {_source: {a: 'a

          b'}}, {_source: {a: null}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {x: '1', a: '1,"a ""b"", c",3,4', y: 'a "b", c', z: '3'}, docs.1.doc._source: {x: '1', a: '1,,'}, docs.2.doc._source: {x: ' 1 ', a: ' 1 , 2', y: ' 2'}, docs.3.error.reason: Unmatched quote, docs.4.error.reason: Illegal character inside unquoted field at 3, docs.5.error.reason: character 'x' after quoted field at 6, docs.6.doc._source: {x: '1', a: '1, "a" ,3', y: a, z: '3'}, docs.7.doc._source: {a: '""'}, docs.8.doc._source: {a: ''}, docs.9.error.reason: Illegal character inside unquoted field at 1, docs.10.error.reason: 'field [a] is null, cannot process it.', docs.11.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{csv: {field: a, target_fields: [x, y, z], separator: ;, quote: '''', trim: true, empty_value: '-'}}]}, docs: [{_source: {a: ' 1 ; ; ''a;b'' '}}, {_source: {a: 1;;}}, {_source: {a: 1;'';}}]}
        status: 200
        match: {docs.0.doc._source: {x: '1', a: ' 1 ; ; ''a;b'' ', y: '-', z: a;b}, docs.1.doc._source: {x: '1', a: 1;;, y: '-'}, docs.2.doc._source: {x: '1', a: 1;'';, y: '-'}}

  - name: dates are parsed and name indices
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [ISO8601]}}]}, docs: [{_source: {a: '2024-03-04T05:06:07.123456+02:00'}}, {_source: {a: '2024-03-04'}}, {_source: {a: '2024-03-04T05:06:07,5Z'}}, {_source: {a: '2024-03-04T05:06+0200'}}, {_source: {a: x}}, {_source: {a: 5}}, {_source: {a: null}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-03-04T05:06:07.123456+02:00', '@timestamp': '2024-03-04T03:06:07.123Z'}, docs.1.doc._source: {a: '2024-03-04', '@timestamp': '2024-03-04T00:00:00.000Z'}, docs.2.doc._source: {a: '2024-03-04T05:06:07,5Z', '@timestamp': '2024-03-04T05:06:07.500Z'}, docs.3.doc._source: {a: '2024-03-04T05:06+0200', '@timestamp': '2024-03-04T03:06:00.000Z'}, docs.4.error.reason: 'unable to parse date [x]', docs.5.error.reason: 'unable to parse date [5]', docs.6.error.reason: 'unable to parse date [null]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [ISO8601], timezone: Europe/Amsterdam}}]}, docs: [{_source: {a: '2024-07-04T05:06:07'}}, {_source: {a: '2024-07-04T05:06:07Z'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-07-04T05:06:07', '@timestamp': '2024-07-04T05:06:07.000+02:00'}, docs.1.doc._source: {a: '2024-07-04T05:06:07Z', '@timestamp': '2024-07-04T07:06:07.000+02:00'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [UNIX], timezone: '+01:00'}}, {date: {field: a, formats: [UNIX_MS], target_field: ms, ignore_failure: true}}]}, docs: [{_source: {a: 1700000000}}, {_source: {a: '1700000000.5'}}, {_source: {a: 1700000000.25}}, {_source: {a: x}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1700000000, '@timestamp': '2023-11-14T23:13:20.000+01:00', ms: '1970-01-20T16:13:20.000Z'}, docs.1.doc._source: {a: '1700000000.5', '@timestamp': '2023-11-14T23:13:20.500+01:00'}, docs.2.doc._source: {a: 1700000000.25, '@timestamp': '2023-11-14T23:13:20.250+01:00'}, docs.3.error.reason: 'unable to parse date [x]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [TAI64N]}}]}, docs: [{_source: {a: 4000000050d506482dbdf024}}, {_source: {a: '@4000000050d506482dbdf024'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 4000000050d506482dbdf024, '@timestamp': '2012-12-22T01:00:46.767Z'}, docs.1.doc._source: {a: '@4000000050d506482dbdf024', '@timestamp': '2012-12-22T01:00:46.767Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [yyyy/MM/dd, 'dd/MMM/yyyy:HH:mm:ss Z'], timezone: '{{z}}', target_field: t}}]}, docs: [{_source: {a: 2024/01/02, z: Asia/Tokyo}}, {_source: {a: 2024/13/02, z: UTC}}]}
        status: 200
        match: {docs.0.doc._source: {a: 2024/01/02, z: Asia/Tokyo, t: '2024-01-02T00:00:00.000+09:00'}, docs.1.error.reason: 'unable to parse date [2024/13/02]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: ['dd/MMM/yyyy:HH:mm:ss Z']}}]}, docs: [{_source: {a: '10/Oct/2000:13:55:36 -0700'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '10/Oct/2000:13:55:36 -0700', '@timestamp': '2000-10-10T20:55:36.000Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: ['yyyy-MM-dd HH:mm:ss.SSSSSS'], output_format: 'yyyy-MM-dd HH:mm:ss.SSSSSS XXX'}}]}, docs: [{_source: {a: '2024-01-02 03:04:05.123456'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-01-02 03:04:05.123456', '@timestamp': '2024-01-02 03:04:05.123456 Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [ISO8601], output_format: strict_date_optional_time_nanos}}]}, docs: [{_source: {a: '2024-01-02T03:04:05.123456Z'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-01-02T03:04:05.123456Z', '@timestamp': '2024-01-02T03:04:05.123456Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [ISO8601], output_format: epoch_second}}]}, docs: [{_source: {a: '2024-01-02T03:04:05Z'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-01-02T03:04:05Z', '@timestamp': '1704164645'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: ['EEEE, d MMMM yyyy'], locale: en}}]}, docs: [{_source: {a: 'Monday, 4 March 2024'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'Monday, 4 March 2024', '@timestamp': '2024-03-04T00:00:00.000Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [d MMMM yyyy, d MMM yyyy], locale: '{{l}}'}}]}, docs: [{_source: {a: 4 März 2024, l: de}}, {_source: {a: 4 févr. 2024, l: fr-FR}}, {_source: {a: 4 March 2024, l: en_US}}]}
        status: 200
        match: {docs.0.doc._source: {a: 4 März 2024, '@timestamp': '2024-03-04T00:00:00.000Z', l: de}, docs.1.doc._source: {a: 4 févr. 2024, '@timestamp': '2024-02-04T00:00:00.000Z', l: fr-FR}, docs.2.doc._source: {a: 4 March 2024, '@timestamp': '2024-03-04T00:00:00.000Z', l: en_US}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: [d MMMM yyyy]}}]}, docs: [{_source: {a: 4 March 2024}}, {_source: {a: 4 Mar 2024}}]}
        status: 200
        match: {docs.0.error.reason: 'unable to parse date [4 March 2024]', docs.1.doc._source: {a: 4 Mar 2024, '@timestamp': '2024-03-04T00:00:00.000Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: ['yyyy-MM-dd HH:mm:ss z', epoch_millis, 8uuuu]}}]}, docs: [{_source: {a: '2024-01-02 03:04:05 CET'}}, {_source: {a: '2024-01-02 03:04:05 UTC'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-01-02 03:04:05 CET', '@timestamp': '2024-01-02T02:04:05.000Z'}, docs.1.doc._source: {a: '2024-01-02 03:04:05 UTC', '@timestamp': '2024-01-02T03:04:05.000Z'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date_index_name: {field: a, index_name_prefix: 'logs-{{k}}-', date_rounding: M}}]}, docs: [{_source: {a: '2024-03-04T05:06:07.123Z', k: x}}, {_source: {a: '2024-03-04'}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: '2024-03-04T05:06:07.123Z', k: x}, docs.0.doc._index: '<logs-x-{2024-03-04||/M{yyyy-MM-dd|UTC}}>', docs.1.error.reason: 'unable to parse date [2024-03-04]', docs.2.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date_index_name: {field: a, date_rounding: d, date_formats: [UNIX_MS, ISO8601], index_name_format: yyyy.MM.dd, timezone: '+09:00'}}]}, docs: [{_source: {a: 1700000000000}}, {_source: {a: '2024-03-04T20:06:07Z'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1700000000000}, docs.0.doc._index: '<{2023.11.15||/d{yyyy.MM.dd|+09:00}}>', docs.1.doc._source: {a: '2024-03-04T20:06:07Z'}, docs.1.doc._index: '<{2024.03.05||/d{yyyy.MM.dd|+09:00}}>'}

  - name: dissect cuts at delimiters
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x} [%{y.z}] "%{w}"'}}]}, docs: [{_source: {a: '1 [2 3] "4"'}}, {_source: {a: 1 2}}, {_source: {a: '1 [2] "3" tail'}}, {_source: {a: null}}, {_source: {a: 5}}]}
        status: 200
        match: {docs.0.doc._source: {x: '1', a: '1 [2 3] "4"', y: {z: 2 3}, w: '4'}, docs.1.error.reason: 'Unable to find match for dissect pattern: %{x} [%{y.z}] "%{w}" against source: 1 2', docs.1.error.type: find_match, docs.2.doc._source: {x: '1', a: '1 [2] "3" tail', y: {z: '2'}, w: '3'}, docs.3.error.reason: 'field [a] is null, cannot process it.', docs.4.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.lang.String]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x->} %{y} %{?s} %{} %{z}'}}]}, docs: [{_source: {a: 1    2 3 4 5 6}}]}
        status: 200
        match: {docs.0.doc._source: {x: '1', a: 1    2 3 4 5 6, y: '2', z: 5 6}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{+n/2} %{+n/1} %{+n/3}', append_separator: '-'}}]}, docs: [{_source: {a: a b c}}]}
        status: 200
        match: {docs.0.doc._source: {a: a b c, n: b-a-c}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{n} %{+n} %{m}'}}]}, docs: [{_source: {a: a b c}}]}
        status: 200
        match: {docs.0.doc._source: {a: a b c, m: c, n: ab}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{*k}=%{&k} %{*l}=%{&l}'}}]}, docs: [{_source: {a: a=1 b=2}}]}
        status: 200
        match: {docs.0.doc._source: {a: '1', b: '2'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '<%{x}>%{y},%{z},%{w}'}}]}, docs: [{_source: {a: '<1>a,,c'}}, {_source: {a: 'x<1>a,b,c'}}, {_source: {a: '<1>,,'}}, {_source: {a: '<>a,b,'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '<1>a,,c', w: c, x: '1', y: a, z: ''}, docs.1.error.reason: 'Unable to find match for dissect pattern: <%{x}>%{y},%{z},%{w} against source: x<1>a,b,c', docs.1.error.type: find_match, docs.2.doc._source: {a: '<1>,,', w: '', x: '1', y: '', z: ''}, docs.3.doc._source: {a: '<>a,b,', w: '', x: '', y: a, z: b}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x} %{y}'}}]}, docs: [{_source: {a: 'a '}}, {_source: {a: a}}, {_source: {a: ' a'}}, {_source: {a: a  b}}, {_source: {a: ''}}]}
        status: 200
        match: {docs.0.doc._source: {x: a, a: 'a ', y: ''}, docs.1.error.reason: 'Unable to find match for dissect pattern: %{x} %{y} against source: a', docs.1.error.type: find_match, docs.2.doc._source: {x: '', a: ' a', y: a}, docs.3.doc._source: {x: a, a: a  b, y: ''}, docs.4.error.reason: 'Unable to find match for dissect pattern: %{x} %{y} against source: ', docs.4.error.type: find_match}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x}%{y}'}}]}, docs: [{_source: {a: ab}}]}
        status: 200
        match: {docs.0.error.reason: 'Unable to find match for dissect pattern: %{x}%{y} against source: ab', docs.0.error.type: find_match}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x} %{x}'}}]}, docs: [{_source: {a: a b}}]}
        status: 200
        match: {docs.0.doc._source: {x: b, a: a b}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dissect: {field: a, pattern: '%{x}, %{y->}, %{z}'}}]}, docs: [{_source: {a: 'ä, ö, , , ü'}}]}
        status: 200
        match: {docs.0.doc._source: {x: ä, a: 'ä, ö, , , ü', y: ö, z: ü}}

  - name: grok matches patterns
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{IP:c.ip} %{WORD:m} %{URIPATHPARAM:r} %{NUMBER:b:int} %{NUMBER:d:float} %{NUMBER:l:long} %{NUMBER:e:double} %{WORD:f:boolean}']}}]}, docs: [{_source: {a: '55.3.244.1 GET /i.html?a=1 15824 0.043 3000000000 0.1 true'}}, {_source: {a: 'no'}}, {_source: {a: null}}, {_source: {a: 5}}, {_source: {a: '::1 GET / 1.5 1 1 1 x'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '55.3.244.1 GET /i.html?a=1 15824 0.043 3000000000 0.1 true', r: '/i.html?a=1', b: 15824, c: {ip: 55.3.244.1}, d: 0.043, e: 0.1, f: true, l: 3000000000, m: GET}, docs.1.error.reason: 'Provided Grok expressions do not match field value: [no]', docs.2.error.reason: 'field [a] is null, cannot process it.', docs.3.error.reason: 'field [a] of type [java.lang.Integer] cannot be cast to [java.lang.String]', docs.4.error.reason: 'For input string: "1.5"', docs.4.error.type: number_format_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{COMBINEDAPACHELOG}']}}]}, docs: [{_source: {a: '127.0.0.1 - frank [10/Oct/2000:13:55:36 -0700] "GET /a.gif HTTP/1.0" 200 2326 "http://e.com/" "Mozilla/4.08 [en]"'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '127.0.0.1 - frank [10/Oct/2000:13:55:36 -0700] "GET /a.gif HTTP/1.0" 200 2326 "http://e.com/" "Mozilla/4.08 [en]"', request: /a.gif, agent: '"Mozilla/4.08 [en]"', auth: frank, ident: '-', verb: GET, referrer: '"http://e.com/"', response: '200', bytes: '2326', clientip: 127.0.0.1, httpversion: '1.0', timestamp: '10/Oct/2000:13:55:36 -0700'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{SYSLOGLINE}']}}]}, docs: [{_source: {a: 'Mar  4 05:06:07 host sshd[12]: Accepted key'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'Mar  4 05:06:07 host sshd[12]: Accepted key', pid: '12', program: sshd, logsource: host, message: Accepted key, timestamp: 'Mar  4 05:06:07'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{SYSLOG5424LINE}']}}]}, docs: [{_source: {a: '<34>1 2003-10-11T22:14:15.003Z my.example.com su - ID47 - failed'}}]}
        status: 200
        match: {docs.0.doc._source: {a: '<34>1 2003-10-11T22:14:15.003Z my.example.com su - ID47 - failed', syslog5424_ts: '2003-10-11T22:14:15.003Z', syslog5424_pri: '34', syslog5424_ver: '1', syslog5424_app: su, syslog5424_msg: failed, syslog5424_host: my.example.com, syslog5424_msgid: ID47}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{DOG:pet}', '%{CAT:pet} (?<rest.of>.*)'], pattern_definitions: {DOG: beagle, CAT: burmese|persian}, trace_match: true}}]}, docs: [{_source: {a: a beagle}}, {_source: {a: persian cat}}, {_source: {a: persian beagle}}]}
        status: 200
        match: {docs.0.doc._source: {a: a beagle, pet: beagle}, docs.0.doc._ingest._grok_match_index: '0', docs.1.doc._source: {a: persian cat, rest: {of: cat}, pet: persian}, docs.1.doc._ingest._grok_match_index: '1', docs.2.doc._source: {a: persian beagle, rest: {of: beagle}, pet: persian}, docs.2.doc._ingest._grok_match_index: '1'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{WORD:w}'], trace_match: true}}]}, docs: [{_source: {a: äö b}}]}
        status: 200
        match: {docs.0.doc._source: {a: äö b, w: b}, docs.0.doc._ingest._grok_match_index: '0'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{WORD:x} %{WORD:x}( %{INT:o})?']}}]}, docs: [{_source: {a: a b}}]}
        status: 200
        match: {docs.0.doc._source: {x: a, a: a b}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['^b%{GREEDYDATA:g}$']}}]}, docs: [{_source: {a: 'a

          bc

          d'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'a

      bc

      d', g: c}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['(?m)a%{GREEDYDATA:g}']}}]}, docs: [{_source: {a: 'a

          b'}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'a

      b', g: '

      b'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['\h+ (?<x>\d{,2})\/\<%{WORD:@y}\>']}}]}, docs: [{_source: {a: af 12/<z>}}]}
        status: 200
        match: {docs.0.doc._source: {x: '12', a: af 12/<z>, '@y': z}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{UNIXPATH:p} %{TIMESTAMP_ISO8601:t} %{EMAILADDRESS:e} %{QS:q}']}}]}, docs: [{_source: {a: '/a/b_c.d 2024-01-02T03:04:05Z a.b@c.de "x y"'}}]}
        status: 200
        match: {docs.0.doc._source: {p: /a/b_c.d, a: '/a/b_c.d 2024-01-02T03:04:05Z a.b@c.de "x y"', q: '"x y"', t: '2024-01-02T03:04:05Z', e: a.b@c.de}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{WORD:[a][b]} %{WORD:c-d} %{INT:n:nope}']}}]}, docs: [{_source: {a: x y 1}}]}
        status: 200
        match: {docs.0.doc._source: {a: x y 1, c-d: y, '[a][b]': x, n: '1'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['(?<n>\d+) (\w+) (?<s>\s)(?<w>\w+)']}}]}, docs: [{_source: {a: 1 a  é}}]}
        status: 200
        match: {docs.0.error.reason: 'Provided Grok expressions do not match field value: [1 a  é]'}

  - name: user agents are recognised
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{user_agent: {field: a}}]}, docs: [{_source: {a: 'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_10_5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/51.0.2704.103 Safari/537.36'}}, {_source: {a: 'Mozilla/5.0 (iPhone; CPU iPhone OS 13_2_3 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/13.0.3 Mobile/15E148 Safari/604.1'}}, {_source: {a: 'Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)'}}, {_source: {a: curl/7.64.1}}, {_source: {a: nothing}}, {_source: {a: null}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_10_5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/51.0.2704.103 Safari/537.36', user_agent: {name: Chrome, original: 'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_10_5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/51.0.2704.103 Safari/537.36', os: {name: Mac OS X, version: 10.10.5, full: Mac OS X 10.10.5}, device: {name: Mac}, version: 51.0.2704.103}}, docs.1.doc._source: {a: 'Mozilla/5.0 (iPhone; CPU iPhone OS 13_2_3 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/13.0.3 Mobile/15E148 Safari/604.1', user_agent: {name: Mobile Safari, original: 'Mozilla/5.0 (iPhone; CPU iPhone OS 13_2_3 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/13.0.3 Mobile/15E148 Safari/604.1', os: {name: iOS, version: 13.2.3, full: iOS 13.2.3}, device: {name: iPhone}, version: 13.0.3}}, docs.2.doc._source: {a: 'Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)', user_agent: {name: Googlebot, original: 'Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)', device: {name: Spider}, version: '2.1'}}, docs.3.doc._source: {a: curl/7.64.1, user_agent: {name: curl, original: curl/7.64.1, device: {name: Other}, version: 7.64.1}}, docs.4.doc._source: {a: nothing, user_agent: {name: Other, device: {name: Other}, original: nothing}}, docs.5.error.reason: 'field [a] is null, cannot parse user-agent.', docs.6.error.reason: 'field [a] not present as part of path [a]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{user_agent: {field: a, target_field: u, properties: [name, OS], ignore_missing: true}}]}, docs: [{_source: {a: 'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_10_5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/51.0.2704.103 Safari/537.36'}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: 'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_10_5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/51.0.2704.103 Safari/537.36', u: {os: {name: Mac OS X, version: 10.10.5, full: Mac OS X 10.10.5}, name: Chrome}}, docs.1.doc._source: {}}

  - name: fingerprints and community ids are those of OpenSearch
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {fields: [b, a]}}]}, docs: [{_source: {a: 1, b: {y: [1, x], x: {z: 2.5}}}}, {_source: {a: ä, b: null}}, {_source: {a: 1}}]}
        status: 200
        match: {docs.0.doc._source: {fingerprint: 'SHA-1@2.16.0:5qIDu7yprALxHBHgAQJ8F6tUwEg=', a: 1, b: {x: {z: 2.5}, y: [1, x]}}, docs.1.doc._source: {fingerprint: 'SHA-1@2.16.0:J/MqkzZc33kegzAVJAmF+TkvKwM=', a: ä, b: null}, docs.2.error.reason: 'field [b] doesn''t exist'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {exclude_fields: [b], target_field: f, hash_method: MD5@2.16.0}}, {fingerprint: {hash_method: sha-256@2.16.0}}, {fingerprint: {fields: [a], target_field: g, hash_method: SHA3-256@2.16.0}}]}, docs: [{_source: {a: x, b: 2}}]}
        status: 200
        match: {docs.0.doc._source: {a: x, b: 2, f: 'MD5@2.16.0:dEdjh8U8mlB4+AOL9u+FQg==', g: 'SHA3-256@2.16.0:2do5T924cvDmILko4pKsDPzmkxbMZJ44TFkJFUmMNh8=', fingerprint: 'sha-256@2.16.0:g6OBzura1FPriVPxXziHziIFnhcetSum93SdJ+83Ua4='}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {fields: [a], ignore_missing: true}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {fields: [_id], ignore_missing: true}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{community_id: {source_ip_field: s, destination_ip_field: d, source_port_field: sp, destination_port_field: dp, protocol_field: p, iana_protocol_number_field: n, icmp_type_field: t, icmp_code_field: c}}]}, docs: [{_source: {s: 66.35.250.204, d: 128.232.110.120, sp: 80, dp: 34855, p: TCP}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, sp: '80', dp: 34855, n: 17}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 8, c: 0}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 3, c: 1}}, {_source: {s: 'fe80::2', d: 'fe80::1', p: icmp_v6, t: 135, c: 0}}, {_source: {s: 'fe80::2', d: 'fe80::1', n: 58, t: 135, c: 0}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, n: 47}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: x}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: tcp}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: tcp, sp: 70000, dp: 1}}, {_source: {s: x, d: 128.232.110.120, p: tcp}}, {_source: {s: 66.35.250.204, d: '::1', p: tcp, sp: 1, dp: 1}}, {_source: {s: 66.35.250.204, d: 128.232.110.120}}, {_source: {p: tcp}}, {_source: {p: tcp, s: '::1'}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 3}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 8}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 300}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: icmp, t: 3, c: 300}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: tcp, sp: 1}}, {_source: {s: 66.35.250.204, d: 128.232.110.120, p: tcp, sp: 1, dp: -1}}]}
        status: 200
        match: {docs.0.doc._source: {p: TCP, community_id: '1:LQU9qZlK+B5F3KDmev6m5PMibrg=', s: 66.35.250.204, d: 128.232.110.120, dp: 34855, sp: 80}, docs.1.error.reason: 'field [sp] of type [java.lang.String] cannot be cast to [java.lang.Integer]', docs.2.doc._source: {p: icmp, community_id: '1:PAE85ZfR4SbNXl5URZwWYyDehwU=', s: 66.35.250.204, c: 0, d: 128.232.110.120, t: 8}, docs.3.doc._source: {p: icmp, community_id: '1:Wg/xu3owxpIzE54NYUsQZJvQ9Yo=', s: 66.35.250.204, c: 1, d: 128.232.110.120, t: 3}, docs.4.doc._source: {p: icmp_v6, community_id: '1:jXSMIMhnMomSaIrNtEPXqYE5Rc4=', s: 'fe80::2', c: 0, d: 'fe80::1', t: 135}, docs.5.doc._source: {community_id: '1:jXSMIMhnMomSaIrNtEPXqYE5Rc4=', s: 'fe80::2', c: 0, d: 'fe80::1', t: 135, n: 58}, docs.6.error.reason: 'unsupported iana protocol number [47]', docs.7.error.reason: 'unsupported protocol [x]', docs.8.error.reason: 'both source port and destination port cannot be null, but port in the field path [sp] is null', docs.9.error.reason: 'both source port and destination port must be between 0 and 65535, but port in the field path [sp] is [70000]', docs.10.error.reason: 'ip address [x] in the field [s] is not a valid ipv4/ipv6 address', docs.11.error.reason: source ip and destination ip must have same format, docs.12.error.reason: 'cannot resolve protocol by neither iana protocol number field [n] nor protocol name field [p]', docs.13.error.reason: 'ip address in the field [s] is null or empty', docs.14.error.reason: 'ip address in the field [d] is null or empty', docs.15.error.reason: icmp message type cannot be null, docs.16.error.reason: icmp message code cannot be null, docs.17.doc._source: {p: icmp, community_id: '1:PAE85ZfR4SbNXl5URZwWYyDehwU=', s: 66.35.250.204, d: 128.232.110.120, t: 8}, docs.18.error.reason: 'invalid icmp message type [300]', docs.19.error.reason: 'invalid icmp message code [300]', docs.20.error.reason: 'both source port and destination port cannot be null, but port in the field path [dp] is null', docs.21.error.reason: 'both source port and destination port must be between 0 and 65535, but port in the field path [dp] is [-1]'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{community_id: {seed: 7, target_field: id, ignore_missing: true, source_ip_field: s, destination_ip_field: d, source_port_field: sp, destination_port_field: dp, protocol_field: p, iana_protocol_number_field: n, icmp_type_field: t, icmp_code_field: c}}]}, docs: [{_source: {s: 66.35.250.204, d: 128.232.110.120, sp: 80, dp: 1, p: sctp}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {p: sctp, s: 66.35.250.204, d: 128.232.110.120, id: '1:5acXGzYt6auwTMbKVY8M3N+NSv0=', dp: 1, sp: 80}, docs.1.doc._source: {}}

  - name: conditions, failure handlers, scripts and loops steer the run
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {if: ctx.a == 1}}, {fail: {message: 'bad {{a}}', tag: t, if: 'ctx.a?.equals(2) == true'}}, {set: {field: z, value: 1}}]}, docs: [{_source: {a: 1}}, {_source: {a: 2}}, {_source: {}}]}
        status: 200
        match: {docs.0: null, docs.1.error.reason: bad 2, docs.1.error.type: fail_processor_exception, docs.2.doc._source: {z: 1}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fail: {message: m, tag: t, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}]}}, {set: {field: after, value: '{{_ingest.on_failure_message}}'}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {after: '', e: m|fail|t||_simulate_pipeline}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fail: {message: m, tag: t, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}], if: 'true'}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {e: m|fail|t||_simulate_pipeline}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: x, value: 1, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}], if: ctx.a.b == 1}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: runtime error, docs.0.error.type: script_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: x, value: 1, ignore_failure: true, if: ctx.a.b == 1}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: runtime error, docs.0.error.type: script_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fail: {message: m, on_failure: [{fail: {message: again}}]}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: again, docs.0.error.type: fail_processor_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fail: {message: m, ignore_failure: true, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}]}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: integer, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}]}}]}, docs: [{_source: {a: x}}]}
        status: 200
        match: {docs.0.doc._source: {a: x, e: 'For input string: \"x\"|convert|||_simulate_pipeline'}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {if: ctx.l.add(1); return true}}]}, docs: [{_source: {l: []}}]}
        status: 200
        match: {docs.0.error.reason: runtime error, docs.0.error.type: script_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {if: 'def l = []; l.add(ctx.a); return l.contains(1)'}}]}, docs: [{_source: {a: 1}}]}
        status: 200
        match: {docs.0: null}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {if: {source: ctx.a == params.a, params: {a: 1}}}}]}, docs: [{_source: {a: 1}}]}
        status: 200
        match: {docs.0: null}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{script: {source: 'ctx.u = [''id'': ctx.remove(''uid'') + params.n]; ctx._index = ''x''', params: {n: 1}}}]}, docs: [{_source: {uid: 7}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {u: {id: 8}}, docs.0.doc._index: x, docs.1.error.reason: runtime error, docs.1.error.type: script_exception}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{script: ctx.a = 1}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {a: 1}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{foreach: {field: a, processor: {uppercase: {field: _ingest._value}}}}]}, docs: [{_source: {a: [x, y]}}, {_source: {a: [x, 1]}}, {_source: {a: null}}]}
        status: 200
        match: {docs.0.doc._source: {a: [X, Y]}, docs.0.doc._ingest._value: null, docs.1.error.reason: 'field [_ingest._value] of type [java.lang.Integer] cannot be cast to [java.lang.String]', docs.2.error.reason: 'field [a] is null, cannot loop over its elements.'}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{foreach: {field: a, ignore_missing: true, processor: {foreach: {field: _ingest._value.l, processor: {append: {field: all, value: '{{_ingest._value}}'}}}}}}]}, docs: [{_source: {a: [{l: [1, 2]}, {l: [3]}]}}, {_source: {}}]}
        status: 200
        match: {docs.0.doc._source: {all: ['1', '2', '3'], a: [{l: [1, 2]}, {l: [3]}]}, docs.0.doc._ingest._value: null, docs.1.doc._source: {}}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{foreach: {field: a, processor: {fail: {message: m, tag: in}}, tag: out, on_failure: [{set: {field: e, value: '{{_ingest.on_failure_message}}|{{_ingest.on_failure_processor_type}}|{{_ingest.on_failure_processor_tag}}|{{_ingest.on_failure_pipeline}}|{{_ingest.pipeline}}'}}]}}]}, docs: [{_source: {a: [1]}}]}
        status: 200
        match: {docs.0.doc._source: {a: [1], e: m|foreach|out||_simulate_pipeline}, docs.0.doc._ingest._value: null}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{pipeline: {name: ingest-nope}}]}, docs: [{_source: {}}]}
        status: 200
        match: {docs.0.error.reason: 'Pipeline processor configured for non-existent pipeline [ingest-nope]', docs.0.error.type: illegal_state_exception}

  - name: a wrong option is refused with its processor
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{nope: {}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: 'No processor type exists with name [nope]', error.processor_type: nope}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[value] required property is missing', error.processor_type: set, error.property_name: value}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {value: 1, tag: t}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] required property is missing', error.processor_type: set, error.processor_tag: t, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: 1, value: 1}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] property isn''t a string, but of type [java.lang.Integer]', error.processor_type: set, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: 1, x: 1, y: 2}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: 'processor [set] doesn''t support one or more provided configuration parameters [x, y]', error.processor_type: set}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: 1, override: 'yes'}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[override] property isn''t a boolean, but of type [java.lang.String]', error.processor_type: set, error.property_name: override}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: '{{#x}}'}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: script_exception, error.reason: 'Failed to close ''x'' tag @[query-template:1]', error.processor_type: set}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: null}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[value] required property is missing', error.processor_type: set, error.property_name: value}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: 1, on_failure: []}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[on_failure] processors list cannot be empty', error.processor_type: set, error.property_name: on_failure}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: {field: a, value: 1, on_failure: {}}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[on_failure] property isn''t a list, but of type [java.util.HashMap]', error.property_name: on_failure}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {if: 5}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[script] property isn''t a map or string, but of type [java.lang.Integer]', error.processor_type: conditional, error.property_name: script}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: 5}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: 'property isn''t a map, but of type [java.lang.Integer]', error.processor_type: set}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{set: null}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: 'the config of processor [set] cannot be null', error.processor_type: set}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] either field or exclude_field must be set', error.processor_type: remove, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove: {field: a, exclude_field: b}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] either field or exclude_field must be set', error.processor_type: remove, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove_by_pattern: {}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field_pattern] either field_pattern or exclude_field_pattern must be set', error.processor_type: remove_by_pattern, error.property_name: field_pattern}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove_by_pattern: {field_pattern: _a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field_pattern] Validation Failed: 1: field_pattern [_a] must not start with ''_'';', error.processor_type: remove_by_pattern, error.property_name: field_pattern}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{remove_by_pattern: {field_pattern: 'a,b #'}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field_pattern] Validation Failed: 1: field_pattern [a,b #] must not contain a ''#'';2: field_pattern [a,b #] must not contain the following characters [ , ", *, \, <, |, ,, >, /, ?];', error.processor_type: remove_by_pattern, error.property_name: field_pattern}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{convert: {field: a, type: x}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[type] type [x] not supported, cannot convert field.', error.processor_type: convert, error.property_name: type}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{sort: {field: a, order: x}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[order] Sort direction [x] not recognized. Valid values are: [asc, desc]', error.processor_type: sort, error.property_name: order}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dot_expander: {field: a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] field does not contain a dot', error.processor_type: dot_expander, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dot_expander: {field: a.}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] Field can''t start or end with a dot', error.processor_type: dot_expander, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{dot_expander: {field: a..b}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[field] No space between dots', error.processor_type: dot_expander, error.property_name: field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{json: {field: a, target_field: b, add_to_root: true}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[target_field] Cannot set a target field while also setting `add_to_root` to true', error.processor_type: json, error.property_name: target_field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{csv: {field: a, target_fields: []}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[target_fields] target fields list can''t be empty', error.processor_type: csv, error.property_name: target_fields}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{csv: {field: a, target_fields: [a], quote: ab}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[quote] quote has to be single character like " or ''', error.processor_type: csv, error.property_name: quote}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{csv: {field: a, target_fields: [a], separator: ''}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[separator] separator has to be single character like , or ;', error.processor_type: csv, error.property_name: separator}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date: {field: a, formats: x}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[formats] property isn''t a list, but of type [java.lang.String]', error.processor_type: date, error.property_name: formats}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{date_index_name: {field: a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[date_rounding] required property is missing', error.processor_type: date_index_name, error.property_name: date_rounding}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: []}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[patterns] List of patterns must not be empty', error.processor_type: grok, error.property_name: patterns}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: ['%{NOPE:a}']}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[patterns] Invalid regex pattern found in: [%{NOPE:a}]. Unable to find pattern [NOPE] in Grok''s pattern dictionary', error.processor_type: grok, error.property_name: patterns}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{grok: {field: a, patterns: [a], pattern_definitions: 5}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[pattern_definitions] property isn''t a map, but of type [java.lang.Integer]', error.processor_type: grok, error.property_name: pattern_definitions}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{script: {id: ingest-nope}}]}, docs: [{_source: {}}]}
        status: 404
        match: {error.type: resource_not_found_exception, error.reason: 'unable to find script [ingest-nope] in cluster state', error.processor_type: script}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{script: {source: x}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: script_exception, error.reason: compile error, error.processor_type: script}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{foreach: {field: a, processor: {}}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[processor] Must specify exactly one processor type', error.processor_type: foreach, error.property_name: processor}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{foreach: {field: a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[processor] required property is missing', error.processor_type: foreach, error.property_name: processor}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{user_agent: {field: a, properties: [x]}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[properties] illegal property value [x]. valid values are [NAME, MAJOR, MINOR, PATCH, OS, OS_NAME, OS_MAJOR, OS_MINOR, DEVICE, BUILD, ORIGINAL, VERSION]', error.processor_type: user_agent, error.property_name: properties}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {hash_method: x}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[hash_method] hash method must be MD5@2.16.0, SHA-1@2.16.0, SHA-256@2.16.0 or SHA3-256@2.16.0', error.processor_type: fingerprint, error.property_name: hash_method}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {fields: [a], exclude_fields: [b]}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[fields] either fields or exclude_fields can be set', error.processor_type: fingerprint, error.property_name: fields}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{fingerprint: {fields: ['']}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[fields] field name cannot be null nor empty', error.processor_type: fingerprint, error.property_name: fields}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{community_id: {seed: -1, source_ip_field: s, destination_ip_field: d, source_port_field: sp, destination_port_field: dp, protocol_field: p, iana_protocol_number_field: n, icmp_type_field: t, icmp_code_field: c}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[seed] seed must be between 0 and 65535', error.processor_type: community_id, error.property_name: seed}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{community_id: {seed: x, source_ip_field: s, destination_ip_field: d, source_port_field: sp, destination_port_field: dp, protocol_field: p, iana_protocol_number_field: n, icmp_type_field: t, icmp_code_field: c}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[seed] property cannot be converted to an int [x]', error.processor_type: community_id, error.property_name: seed}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{copy: {source_field: a}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[target_field] required property is missing', error.processor_type: copy, error.property_name: target_field}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{pipeline: {}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[name] required property is missing', error.processor_type: pipeline, error.property_name: name}
      - do: POST /_ingest/pipeline/_simulate
        body: {pipeline: {processors: [{drop: {tag: 5}}]}, docs: [{_source: {}}]}
        status: 400
        match: {error.type: parse_exception, error.reason: '[tag] property isn''t a string, but of type [java.lang.Integer]', error.property_name: tag}
