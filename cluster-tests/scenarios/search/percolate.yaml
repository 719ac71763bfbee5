about: The percolator field type and the percolate query.
indices: [alerts-a, alerts-b]
scenarios:
  - name: stored queries are validated, and found by the documents that they match
    steps:
      - do: PUT /alerts-a
        body: {mappings: {properties: {q: {type: percolator}, t: {type: text}, n: {type: long}, o: {type: nested, properties: {k: {type: keyword}}}}}}
        status: 200
      - do: POST /alerts-a/_bulk?refresh
        lines: [{index: {_id: words}}, {q: {match: {t: a b}}}, {index: {_id: range}}, {q: {range: {n: {gt: 1, boost: 2}}}}, {index: {_id: nested}}, {q: {nested: {path: o, query: {term: {o.k: x}}}}}, {index: {_id: fuzzy}}, {q: {match: {t: {query: bonsay tree, fuzziness: 1}}}}, {index: {_id: negated}}, {q: {bool: {must_not: {term: {t: a}}}}}, {index: {_id: stored}}, {t: a}]
        status: 200
        match: {errors: false}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, document: {t: a c a, unmapped: 1}}}, highlight: {fields: {t: {}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: words, hits.hits.0.fields: {_percolator_document_slot: [0]}, hits.hits.0.highlight: {t: [<em>a</em> c <em>a</em>]}}
        close: {hits.hits.0._score: 0.1798013}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, documents: [{t: a c a, unmapped: 1}, {n: 2, o: [{k: x}]}, {t: b}]}}, highlight: {fields: {t: {}}}}
        status: 200
        match: {hits.total.value: 4, hits.hits.0._id: range, hits.hits.0.fields: {_percolator_document_slot: [1]}, hits.hits.1._id: nested, hits.hits.1.fields: {_percolator_document_slot: [1]}, hits.hits.2._id: words, hits.hits.2.fields: {_percolator_document_slot: [0, 2]}, hits.hits.2.highlight: {0_t: [<em>a</em> c <em>a</em>], 2_t: [<em>b</em>]}, hits.hits.3._id: negated, hits.hits.3.fields: {_percolator_document_slot: [1, 2]}}
        close: {hits.hits.0._score: 2.0}
      - do: POST /alerts-a/_search
        body: {query: {bool: {must: [{percolate: {field: q, document: {t: a c a, unmapped: 1}, name: x}}, {percolate: {field: q, documents: [{}, {t: a c a, unmapped: 1}]}}]}}, highlight: {fields: {t: {}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: words, hits.hits.0.fields: {_percolator_document_slot_x: [0], _percolator_document_slot_q: [1]}, hits.hits.0.highlight: {q_1_t: [<em>a</em> c <em>a</em>], x_t: [<em>a</em> c <em>a</em>]}}
        close: {hits.hits.0._score: 0.3596026}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, document: {t: bonsai}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: fuzzy, hits.hits.0.fields: {_percolator_document_slot: [0]}, hits.hits.1._id: negated, hits.hits.1.fields: {_percolator_document_slot: [0]}}
        close: {hits.hits.0._score: 0.10897048}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, index: alerts-a, id: stored, version: 1}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: words, hits.hits.0.fields: {_percolator_document_slot: [0]}}
        close: {hits.hits.0._score: 0.13076457}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, index: alerts-a, id: stored, version: 2}}}
        status: 409
        match: {error.type: version_conflict_engine_exception, error.reason: '[stored]: version conflict, current version [1] is different than the one provided [2]'}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, index: alerts-a, id: none}}}
        status: 404
        match: {error.type: resource_not_found_exception, error.reason: 'indexed document [alerts-a/none] couldn''t be found'}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Required one of fields [document, documents, id], but none were specified. '}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, document: {t: a c a, unmapped: 1}, documents: [{t: a c a, unmapped: 1}]}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'The following fields are not allowed together: [document, documents] '}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: t, document: {t: a c a, unmapped: 1}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'expected field [t] to be of type [percolator], but is of type [text]'}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: z, document: {t: a c a, unmapped: 1}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'field [z] does not exist'}
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, document: {n: x}}}}
        status: 400
        match: {error.root_cause.0.type: mapper_parsing_exception, error.root_cause.0.reason: 'failed to parse field [n] of type [long] in document with id ''_temp_id''. Preview of field''s value: ''x'''}
      - do: PUT /alerts-a/_doc/bad
        body: {q: {match: {z: a}}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'No field mapping can be found for the field with name [z]'}
      - do: PUT /alerts-a/_doc/bad
        body: {q: x}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: '[_na] query malformed, must start with start_object'}
      - do: PUT /alerts-a/_doc/bad
        body: {q: [{match_all: {}}, {match_all: {}}]}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: a document can only contain one percolator query}
      - do: PUT /alerts-a/_doc/bad
        body: {q: {has_child: {type: c, query: {match_all: {}}}}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'the [has_child] query is unsupported inside a percolator query'}
      - do: DELETE /alerts-a/_doc/words?refresh
        status: 200
      - do: POST /alerts-a/_search
        body: {query: {percolate: {field: q, document: {t: a c a, unmapped: 1}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: PUT /alerts-b
        body: {settings: {index.percolator.map_unmapped_fields_as_text: true}, mappings: {properties: {q: {type: percolator}}}}
        status: 200
      - do: PUT /alerts-b/_doc/1?refresh
        body: {q: {match: {z: a}}}
        status: 201
      - do: POST /alerts-b/_search
        body: {query: {percolate: {field: q, document: {y: a}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /alerts-b/_search
        body: {query: {percolate: {field: q, document: {z: A b}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '1', hits.hits.0.fields: {_percolator_document_slot: [0]}}
        close: {hits.hits.0._score: 0.13076457}
