about: Scripts in queries and in script_fields.
indices: [scripted]
scenarios:
  - name: a script reads the values of each document that the other clauses match
    steps:
      - do: PUT /scripted
        body:
          mappings:
            properties:
              t: {type: text}
              w: {type: text, fielddata: true}
              k: {type: keyword}
              n: {type: long}
              i: {type: integer}
              d: {type: date}
              dn: {type: date_nanos}
              g: {type: geo_point}
              b: {type: boolean}
              ip: {type: ip}
              u: {type: unsigned_long}
              r: {type: rank_feature}
              sf: {type: scaled_float, scaling_factor: 10}
        status: 200
      - do: POST /scripted/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {t: quick brown fox, w: b a, k: a, n: 1, i: 2, d: '2024-01-01', dn: '2024-01-01T00:00:00.000000123Z', g: [13, 52],
             b: true, ip: 10.0.0.1, u: 5, r: 10, sf: 1.2}
          - {index: {_id: '2'}}
          - {t: quick quick dog runs far, w: c, k: [c, b], n: [7, 3], i: 1, d: '2024-01-11', dn: '2024-01-03', g: [[2, 48],
               [12, 50]], b: false, r: 50.3}
          - {index: {_id: '3'}}
          - {t: lazy fox, i: 4}
        status: 200
      - do: POST /scripted/_search
        body: {query: {terms_set: {t: {terms: [quick, fox], minimum_should_match_script: {source: params.num_terms}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 0.44550106}
      - do: POST /scripted/_search
        body: {query: {function_score: {script_score: {script: '_score * doc[''i''].value'}, boost_mode: replace, boost: 2}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}
        close: {hits.hits.0._score: 8.0, hits.hits.1._score: 4.0, hits.hits.2._score: 2.0}
      - do: POST /scripted/_search
        body: {query: {script_score: {query: {term: {t: quick}}, script: {source: '_score + doc[''i''].value'}, boost: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 4.445501, hits.hits.1._score: 2.5150723}
      - do: POST /scripted/_search
        body: {query: {script_score: {query: {match_all: {}}, script: {source: 'doc[''i''].value'}, min_score: 5, boost: 2}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 8.0}
      - do: POST /scripted/_search
        body:
          query:
            script_score:
              query: {match_all: {}}
              script: {source: if (explanation != null) explanation.set('mine'); return _score}
              _name: "q"
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0, hits.hits.2._score: 1.0}
      - do: POST /scripted/_search
        body: {query: {script: {script: 'doc[''i''].value < 3'}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /scripted/_search
        body: {query: {function_score: {script_score: {}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: script_score requires 'script' field}
      - do: POST /scripted/_search
        body: {query: {function_score: {script_score: {x: 1}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'script_score query does not support [x]'}
      - do: POST /scripted/_search
        body: {query: {function_score: {script_score: {script: '-1'}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "script score function must not produce negative scores, but got: [-1.0]"
      - do: POST /scripted/_search
        body: {query: {function_score: {script_score: {script: x y z}}}}
        status: 400
        match: {error.root_cause.0.type: script_exception, error.root_cause.0.reason: compile error}
      - do: POST /scripted/_search
        body: {query: {script: {}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'script must be provided with a [script] filter'}
      - do: POST /scripted/_search
        body: {query: {script: {x: 1}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: '[script] query does not support [x]'}
      - do: POST /scripted/_search
        body: {query: {script: {script: [a]}}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "[script] query does not support an array of scripts. Use a bool query with a clause per script instead."
      - do: POST /scripted/_search
        body: {query: {script: {script: 'doc[''zz''].value > 1'}}}
        status: 400
        match: {error.root_cause.0.type: script_exception, error.root_cause.0.reason: runtime error}
      - do: POST /scripted/_search
        body: {query: {script_score: {}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'Required [query, script]'}
      - do: POST /scripted/_search
        body: {query: {script_score: {script: '1'}}}
        status: 400
        match:
          error.root_cause.0.type: "x_content_parse_exception"
          error.root_cause.0.reason: "[1:36] [script_score] script doesn't support values of type: VALUE_STRING"
      - do: POST /scripted/_search
        body: {query: {script_score: {x: 1}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:27] [script_score] unknown field [x]'}
      - do: POST /scripted/_search
        body: {query: {script_score: {query: {match_all: {}}, script: {source: '-1'}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "script_score script returned an invalid score [-1.0] for doc [0]. Must be a non-negative score!"
      - do: POST /scripted/_search
        body: {query: {script_score: {query: {match_all: {}}, script: {source: 0.0/0}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "script_score script returned an invalid score [NaN] for doc [0]. Must be a non-negative score!"
      - do: POST /scripted/_search
        body: {query: {script_score: {query: {match_all: {}}, script: {source: 'randomScore(3, ''i'')'}}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 0.6776277, hits.hits.1._score: 0.64353305, hits.hits.2._score: 0.14427799}
      - do: POST /scripted/_search
        body:
          query:
            script_score:
              query: {match_all: {}}
              script: {source: 'termFreq(''t'', ''quick'') + 10 * totalTermFreq(''t'', ''quick'') + 100 * sumTotalTermFreq(''t'')'}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}
        close: {hits.hits.0._score: 1032.0, hits.hits.1._score: 1031.0, hits.hits.2._score: 1030.0}
      - do: POST /scripted/_search
        body: {query: {terms_set: {t: {terms: [a], minimum_should_match_field: i, minimum_should_match_script: {source: '1'}}}}}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "A field has already been specified. Cannot specify both a field and script"
      - do: POST /scripted/_search
        body: {query: {bool: {filter: [{script: {script: 'doc[''n''].value > 1'}}, {exists: {field: n}}]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.0}
      - do: POST /scripted/_search
        body: {query: {bool: {filter: {exists: {field: n}}, should: [{term: {k: a}}, {function_score: {field_value_factor: {field: n}}}]}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 3.0, hits.hits.1._score: 2.0}
      - do: POST /scripted/_search
        body:
          query:
            function_score: {query: {exists: {field: n}}, functions: [{weight: 2, filter: {script: {script: 'doc[''n''].value > 1'}}}]}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 1.0}
      - do: POST /scripted/_search
        body: {query: {script: {script: 'doc[''n''].value > 1'}}}
        status: 400
        match: {error.root_cause.0.type: script_exception, error.root_cause.0.reason: runtime error}
      - do: POST /scripted/_search
        body:
          script_fields:
            a: {script: 'null'}
            b: {script: '[]'}
            d: {script: 'doc[''k'']'}
            f: {script: 'doc[''n''].value', ignore_failure: true}
        status: 200
        length: {hits.hits: 3}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.fields: {a: [null], d: [a], f: [1]}
          hits.hits.1._id: "2"
          hits.hits.1.fields: {a: [null], d: [b, c], f: [3]}
          hits.hits.2._id: "3"
          hits.hits.2.fields: {a: [null]}
      - do: POST /scripted/_search
        body:
          size: 1
          script_fields:
            a:
              script: "[doc['d'].value, doc['dn'].value, doc['g'].value, doc['b'].value, doc['ip'].value, doc['u'].value, doc['sf'].value, doc['w'], doc['_id'].value, doc['_index'].value, doc['_seq_no'].value, params._source.t]"
        status: 200
        length: {hits.hits: 1}
        match:
          hits.hits.0._id: "1"
          hits.hits.0.fields:
            a:
              - '2024-01-01T00:00:00.000Z'
              - '2024-01-01T00:00:00.000000123Z'
              - {lat: 51.99999995995313, lon: 12.999999979510903}
              - true
              - 10.0.0.1
              - 5
              - 1.2000000000000002
              - [a, b]
              - '1'
              - scripted
              - 0
              - quick brown fox
      - do: POST /scripted/_search
        body: {script_fields: {a: {script: 'doc[''r''].value'}}}
        status: 400
        match: {error.root_cause.0.type: script_exception, error.root_cause.0.reason: runtime error}
      - do: POST /scripted/_search
        body: {script_fields: {a: 1}}
        status: 400
        match:
          error.root_cause.0.type: "parsing_exception"
          error.root_cause.0.reason: "Expected [START_OBJECT] in [a] but found [VALUE_NUMBER]"
      - do: POST /scripted/_search
        body: {script_fields: {a: {x: 1}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Unknown key for a VALUE_NUMBER in [x].'}
      - do: POST /scripted/_search
        body: {size: 0, script_fields: {a: {script: x y z}}}
        status: 200
        length: {hits.hits: 0}
      - do: PUT /scripted/_settings
        body: {index.max_script_fields: 3}
        status: 200
      - do: POST /scripted/_search
        body:
          script_fields:
            a: {script: 'null'}
            b: {script: '[]'}
            d: {script: 'doc[''k'']'}
            f: {script: 'doc[''n''].value', ignore_failure: true}
        status: 400
        match:
          error.root_cause.0.type: "illegal_argument_exception"
          error.root_cause.0.reason: "Trying to retrieve too many script_fields. Must be less than or equal to: [3] but was [4]. This limit can be set by changing the [index.max_script_fields] index level setting."
      - do: DELETE /scripted/_doc/3?refresh=true
        status: 200
      - do: POST /scripted/_search
        body: {query: {script: {script: 'doc[''n''].value > 1'}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 1.0}
  - name: a script runs only on documents of its nesting level
    steps:
      - do: PUT /scripted
        body: {mappings: {properties: {i: {type: integer}, o: {type: nested, properties: {x: {type: long}, g: {type: geo_point}}}}}}
        status: 200
      - do: POST /scripted/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {i: 1, o: [{x: 5, g: [1, 1]}, {x: 2, g: [3, 3]}]}
          - {index: {_id: '2'}}
          - {i: 2, o: [{x: 3, g: [2, 2]}]}
          - {index: {_id: '3'}}
          - {i: 3}
        status: 200
      - do: POST /scripted/_search
        body: {query: {script: {script: 'doc[''i''].value > 1'}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /scripted/_search
        body: {query: {nested: {path: o, query: {script: {script: 'doc[''o.x''].value > 3'}}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
