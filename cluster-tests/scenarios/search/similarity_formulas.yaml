about: The formulas by which texts can be scored beside the usual one.

indices: [similar-f, similar-g]
before:
  - do: PUT /similar-f
    body:
      settings:
        number_of_shards: 1
        number_of_replicas: 0
        index.similarity:
          dfr_g: {type: DFR, basic_model: g, after_effect: b, normalization: h1, normalization.h1.c: 2}
          dfr_if: {type: DFR, basic_model: if, after_effect: l, normalization: h2}
          dfr_in: {type: DFR, basic_model: in, after_effect: b, normalization: h3}
          dfr_ine: {type: DFR, basic_model: ine, after_effect: l, normalization: z}
          ib_ll: {type: IB, distribution: ll, lambda: df, normalization: h2}
          ib_spl: {type: IB, distribution: spl, lambda: ttf, normalization: 'no'}
          dirichlet: {type: LMDirichlet, mu: 5}
          mercer: {type: LMJelinekMercer, lambda: 0.7}
          dfi_standardized: {type: DFI, independence_measure: standardized}
          dfi_saturated: {type: DFI, independence_measure: saturated}
          dfi_chisquared: {type: DFI, independence_measure: chisquared}
          legacy: {type: LegacyBM25, k1: 2, b: 0.1}
      mappings:
        properties:
          dfr_g: {type: text, similarity: dfr_g}
          dfr_if: {type: text, similarity: dfr_if}
          dfr_in: {type: text, similarity: dfr_in}
          dfr_ine: {type: text, similarity: dfr_ine}
          ib_ll: {type: text, similarity: ib_ll}
          ib_spl: {type: text, similarity: ib_spl}
          dirichlet: {type: text, similarity: dirichlet}
          mercer: {type: text, similarity: mercer}
          dfi_standardized: {type: text, similarity: dfi_standardized}
          dfi_saturated: {type: text, similarity: dfi_saturated}
          dfi_chisquared: {type: text, similarity: dfi_chisquared}
          legacy: {type: text, similarity: legacy}
    status: 200
  - {do: PUT /similar-f/_doc/1, body: {dfr_g: &one one fox fox jumps over the lazy dog, dfr_if: *one, dfr_in: *one, dfr_ine: *one, ib_ll: *one, ib_spl: *one, dirichlet: *one, mercer: *one, dfi_standardized: *one, dfi_saturated: *one, dfi_chisquared: *one, legacy: *one}, status: 201}
  - {do: PUT /similar-f/_doc/2, body: {dfr_g: &two fox, dfr_if: *two, dfr_in: *two, dfr_ine: *two, ib_ll: *two, ib_spl: *two, dirichlet: *two, mercer: *two, dfi_standardized: *two, dfi_saturated: *two, dfi_chisquared: *two, legacy: *two}, status: 201}
  - {do: PUT /similar-f/_doc/3, body: {dfr_g: &three dog dog dog fox cat, dfr_if: *three, dfr_in: *three, dfr_ine: *three, ib_ll: *three, ib_spl: *three, dirichlet: *three, mercer: *three, dfi_standardized: *three, dfi_saturated: *three, dfi_chisquared: *three, legacy: *three}, status: 201}
  - {do: PUT /similar-f/_doc/4?refresh=true, body: {dfr_g: &four cat sat, dfr_if: *four, dfr_in: *four, dfr_ine: *four, ib_ll: *four, ib_spl: *four, dirichlet: *four, mercer: *four, dfi_standardized: *four, dfi_saturated: *four, dfi_chisquared: *four, legacy: *four}, status: 201}

scenarios:
  - name: words and phrases score as the formula of their field says
    steps:
      - {do: GET /similar-f/_search, body: {query: {match: {dfr_g: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 4.417352, hits.hits.1._score: 3.9269986, hits.hits.2._score: 2.0868075}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfr_g: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 3.934135}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfr_if: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 1.2684917, hits.hits.1._score: 0.97906864, hits.hits.2._score: 0.7534914}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfr_if: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 1.1786183}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfr_in: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 2.7601767, hits.hits.1._score: 2.760076, hits.hits.2._score: 0.76860297}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfr_in: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 4.569561}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfr_ine: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 0.7670186, hits.hits.1._score: 0.6706574, hits.hits.2._score: 0.3786351}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfr_ine: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 1.0601764}}
      - {do: GET /similar-f/_search, body: {query: {match: {ib_ll: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 2.3790226, hits.hits.1._score: 1.5816758, hits.hits.2._score: 1.3615943}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {ib_ll: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 1.5816758}}
      - {do: GET /similar-f/_search, body: {query: {match: {ib_spl: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 2.0794415, hits.hits.1._score: 1.7917593, hits.hits.2._score: 0.6931471}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {ib_spl: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 1.6413778}}
      - {do: GET /similar-f/_search, body: {query: {match: {dirichlet: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}, close: {hits.hits.0._score: 0.41871032, hits.hits.1._score: 0.33647224, hits.hits.2._score: 0.0}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dirichlet: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 0.037740327}}
      - {do: GET /similar-f/_search, body: {query: {match: {mercer: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '3', hits.hits.2._id: '1'}, close: {hits.hits.0._score: 0.8989993, hits.hits.1._score: 0.8839767, hits.hits.2._score: 0.47795978}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {mercer: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 0.5425801}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfi_standardized: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '3', hits.hits.2._id: '1'}, close: {hits.hits.0._score: 1.2026263, hits.hits.1._score: 1.1770792, hits.hits.2._score: 0.0}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfi_standardized: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 0.08492678}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfi_saturated: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '3', hits.hits.2._id: '1'}, close: {hits.hits.0._score: 1.7655348, hits.hits.1._score: 1.0285691, hits.hits.2._score: 0.0}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfi_saturated: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 0.08746284}}
      - {do: GET /similar-f/_search, body: {query: {match: {dfi_chisquared: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '3', hits.hits.2._id: '1'}, close: {hits.hits.0._score: 1.4298129, hits.hits.1._score: 1.3732797, hits.hits.2._score: 0.0}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {dfi_chisquared: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 0.0052942997}}
      - {do: GET /similar-f/_search, body: {query: {match: {legacy: fox dog}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '2'}, close: {hits.hits.0._score: 1.5861396, hits.hits.1._score: 1.1593611, hits.hits.2._score: 0.37544733}}
      - {do: GET /similar-f/_search, body: {query: {match_phrase: {legacy: lazy dog}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}, close: {hits.hits.0._score: 1.7785501}}
      - {do: GET /similar-f/_search, body: {query: {term: {mercer: {value: fox, boost: 2}}}}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.1._id: '1', hits.hits.2._id: '3'}, close: {hits.hits.0._score: 1.7979985, hits.hits.1._score: 0.621262, hits.hits.2._score: 0.5114981}}

  - name: parameters that no formula has are refused
    steps:
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: DFR, basic_model: be, after_effect: l, normalization: h1}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Basic model [be] isn''t supported anymore, please use another model.'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: DFR, basic_model: g, after_effect: b}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Unsupported Normalization [null]'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: DFR, basic_model: g, after_effect: b, normalization: h1, normalization.h1.c: -1}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'illegal c value: -1.0, must be a non-negative finite value'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: IB, distribution: ll, lambda: foo}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Unsupported Lambda [foo]'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: LMDirichlet, lambda: 1}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Unknown settings for similarity of type [LMDirichlet]: [lambda]'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: LMJelinekMercer, lambda: 1.5}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'lambda must be in the range (0 .. 1]'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: scripted}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'must specify either [source] for an inline script or [id] for a stored script'}}
      - {do: PUT /similar-g, body: {settings: {index.similarity: {x: {type: DFI}}}}, status: 400, error: {type: illegal_argument_exception, like: 'Unsupported IndependenceMeasure \[null\], expected one of \['}}

  - name: a script scores terms and phrases
    steps:
      - do: PUT /similar-g
        body:
          settings:
            index.similarity.x:
              type: scripted
              weight_script: {source: 'query.boost * field.docCount / term.docFreq'}
              script: {source: 'weight * doc.freq / doc.length'}
          mappings: {properties: {t: {type: text, similarity: x}}}
        status: 200
      - {do: POST /similar-g/_bulk?refresh=true, lines: [{index: {}}, {t: a b a c}, {index: {}}, {t: c}], status: 200}
      - {do: POST /similar-g/_search, body: {query: {match: {t: {query: a, boost: 3}}}}, status: 200, close: {hits.max_score: 3.0}}
      - {do: POST /similar-g/_search, body: {query: {match_phrase: {t: a c}}}, status: 200, close: {hits.max_score: 0.75}}
      - {do: POST /similar-g/_search, body: {query: {match_phrase: {t: {query: a c, slop: 1}}}}, status: 200, close: {hits.max_score: 0.75}}
