about: Evaluating rankings against rated documents.

indices: [rated-a]

scenarios:
  - name: each metric scores the hits
    steps:
      - do: POST /rated-a/_bulk?refresh=true&filter_path=errors
        lines: [{index: {_id: '1'}}, {t: a, n: 1, d: '2020-01-01'}, {index: {_id: '2'}}, {t: a b, n: 2}, {index: {_id: '3'}}, {t: a b c, n: 3}]
        status: 200
        match: {? '' : {errors: false}}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}], summary_fields: [t]}], metric: {precision: {k: 2}}}
        status: 200
        close: {metric_score: 0.0}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.precision.relevant_docs_retrieved: 0, details.q.metric_details.precision.docs_retrieved: 2, details.q.hits.0.hit._source: {t: a}, details.q.hits.0.rating: 0}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {precision: {ignore_unlabeled: true}}}
        status: 200
        close: {metric_score: 0.5}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.precision.relevant_docs_retrieved: 1, details.q.metric_details.precision.docs_retrieved: 2}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {recall: {relevant_rating_threshold: 2}}}
        status: 200
        close: {metric_score: 0.5}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.recall.relevant_docs_retrieved: 1, details.q.metric_details.recall.relevant_docs: 2}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {mean_reciprocal_rank: {}}}
        status: 200
        close: {metric_score: 0.3333333333333333}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.mean_reciprocal_rank.first_relevant: 3}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {mean_reciprocal_rank: {k: 1}}}
        status: 200
        close: {metric_score: 0.0}
        match: {details.q.unrated_docs: [], details.q.metric_details.mean_reciprocal_rank.first_relevant: -1}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {dcg: {}}}
        status: 200
        close: {metric_score: 1.5, details.q.metric_details.dcg.dcg: 1.5}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.dcg.unrated_docs: 1}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {dcg: {normalize: true, k: 2, unknown_doc_rating: 1}}}
        status: 200
        close: {metric_score: 0.07094846566967605, details.q.metric_details.dcg.dcg: 0.6309297535714574, details.q.metric_details.dcg.ideal_dcg: 8.892789260714371, details.q.metric_details.dcg.normalized_dcg: 0.07094846566967605}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.dcg.unrated_docs: 1}
      - do: POST /rated-a/_rank_eval
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {expected_reciprocal_rank: {maximum_relevance: 3, unknown_doc_rating: 1}}}
        status: 200
        close: {metric_score: 0.171875}
        match: {details.q.unrated_docs: [{_index: rated-a, _id: '2'}], details.q.metric_details.expected_reciprocal_rank.unrated_docs: 1}
      - do: POST /rated-a/_rank_eval?filter_path=-details.*.hits
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {expected_reciprocal_rank: {}}}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Required]
      - do: POST /rated-a/_rank_eval?filter_path=-details.*.hits
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {precision: {k: 0}}}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Window size k must be positive]
      - do: POST /rated-a/_rank_eval?filter_path=-details.*.hits
        body: {requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}], metric: {x: {}}}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [unknown field]
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, templates: [{id: t, template: {source: {query: {match: {t: '{{q}}'}}}}}], requests: [{id: q, template_id: t, params: {q: c}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}]}
        status: 200
        close: {metric_score: 1.0}
        match: {details.q.unrated_docs: [], details.q.metric_details.precision.relevant_docs_retrieved: 1, details.q.metric_details.precision.docs_retrieved: 1}
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, requests: []}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Cannot evaluate ranking if no search requests with rated results are provided]
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, requests: [{id: q, request: {query: {match: {t: a}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}, {_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}]}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Found duplicate rated document key]
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, requests: [{id: q, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}]}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Need to set at least test request or test request template parameters]
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, requests: [{id: q, request: {explain: true}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}]}
        status: 400
        match: {error.type: x_content_parse_exception}
        raw: [Query in rated requests should not use explain]
      - do: POST /rated-a/_rank_eval
        body: {metric: {precision: {}}, requests: [{id: q, request: {query: {term: {n: x}}}, ratings: [{_index: rated-a, _id: '1', rating: 0}, {_index: rated-a, _id: '3', rating: 2}, {_index: rated-a, _id: '9', rating: 3}, {_index: rated-a, _id: '8', rating: 1}]}]}
        status: 200
        match: {metric_score: NaN, failures.q.error.type: search_phase_execution_exception}
      - {do: POST /rated-a/_rank_eval, body: {}, status: 400, match: {error.type: illegal_argument_exception, error.reason: 'Required [requests, metric]'}}
