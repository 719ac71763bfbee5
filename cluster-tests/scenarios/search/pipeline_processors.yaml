about: The request and response processors of search pipelines. OpenSearch needs its module search-pipeline-common for them.

indices: [piped-hits]

differences:
  - {name: neural-search, why: OpenSearch has rerank only with its plugin neural-search.}

before:
  - do: POST /piped-hits/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {n: 1, kind: a, public: true, tags: [c, a, b], path: x/y/}
      - {index: {_id: '2'}}
      - {n: 2, kind: a, public: false}
      - {index: {_id: '3'}}
      - {n: 3, kind: b, public: true}
      - {index: {_id: '4'}}
      - {n: 4, kind: c, public: true}
    status: 200

scenarios:
  - name: a stored pipeline filters searches, counts and multi-searches
    steps:
      - {do: PUT /_search/pipeline/piped-public, body: {request_processors: [{filter_query: {tag: t, query: {term: {public: true}}}}]}, status: 200}
      - {do: GET /piped-hits/_search?search_pipeline=piped-public, body: {query: {range: {n: {lte: 2}}}}, status: 200, match: {hits.total.value: 1, hits.max_score: 1.0}}
      - {do: PUT /piped-hits/_settings, body: {index.search.default_pipeline: piped-public}, status: 200}
      - {do: GET /piped-hits/_count, status: 200, match: {count: 3}}
      - {do: POST /piped-hits/_msearch, lines: [{}, {}, {}, {search_pipeline: _none}], status: 200, match: {responses.0.hits.total.value: 3, responses.1.hits.total.value: 4}}
      - {do: GET /_nodes/stats/search_pipeline, status: 200, raw: ['"filter_query:t":\{"type":"filter_query","stats":\{"count":3,']}
      - {do: POST /piped-hits/_delete_by_query, body: {query: {term: {n: 2}}}, status: 200, match: {deleted: 0}}
      - {do: POST /piped-hits/_update_by_query, body: {script: "ctx.op = 'noop'"}, status: 200, match: {noops: 3}}
      - {do: DELETE /_search/pipeline/piped-public, status: 200}

  - name: a search is oversampled, collapsed and cut to the size that was asked for
    steps:
      - do: GET /piped-hits/_search
        body:
          size: 2
          sort: [n]
          search_pipeline: {request_processors: [{oversample: {sample_factor: 2}}], response_processors: [{collapse: {field: kind}}, {truncate_hits: {}}]}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3'}
      - {do: GET /piped-hits/_search, body: {search_pipeline: {response_processors: [{truncate_hits: {}}]}}, status: 500, match: {error.reason: Must specify target_size unless an earlier processor set original_size}}

  - name: a script changes the options of a search and leaves values for later processors
    steps:
      - do: GET /piped-hits/_search
        body:
          size: 50
          search_pipeline:
            request_processors: [{script: {source: 'if (ctx._source.size > 3) { ctx._source.size = 3; ctx._source.version = true } ctx.request_context["a.original_size"] = 2'}}]
            response_processors: [{truncate_hits: {context_prefix: a}}]
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._version: 1}
      - {do: GET /piped-hits/_search, body: {search_pipeline: {request_processors: [{script: {source: ctx._source.query = 1}}]}}, status: 400}

  - name: fields of hits are renamed, sorted and split
    steps:
      - do: GET /piped-hits/_search
        body:
          sort: [n]
          fields: [kind]
          search_pipeline:
            response_processors:
              - rename_field: {field: kind, target_field: type}
              - sort: {field: tags, order: desc}
              - split: {field: path, separator: /, target_field: parts}
        status: 200
        match: {hits.hits.0._source: {n: 1, type: a, public: true, tags: [c, b, a], path: x/y/, parts: [x, 'y']}, hits.hits.0.fields: {type: [a]}, hits.hits.1._source: {n: 2, type: a, public: false}}

  - name: a failure ends the search unless it is ignored or reported
    steps:
      - {do: GET /piped-hits/_search?sort=n, body: {search_pipeline: {response_processors: [{rename_field: {field: none, target_field: x}}]}}, status: 400, match: {error.reason: Document with id 1 is missing field none}}
      - {do: GET /piped-hits/_search, body: {search_pipeline: {response_processors: [{rename_field: {field: none, target_field: x, ignore_failure: true}}]}}, status: 200, length: {hits.hits: 4}, absent: [processor_results]}
      - do: GET /piped-hits/_search?verbose_pipeline=true
        body: {search_pipeline: {request_processors: [{oversample: {sample_factor: 1.5}}], response_processors: [{rename_field: {field: none, target_field: x}}]}}
        status: 200
        match: {processor_results.0.processor_name: oversample, processor_results.0.output_data.size: 15, processor_results.1.status: fail}
      - {do: PUT /_search/pipeline/piped-bad, body: {request_processors: [{nope: {}}]}, status: 400, match: {error.reason: Invalid processor type nope}}
      - {do: PUT /_search/pipeline/piped-bad, body: {request_processors: [{oversample: {sample_factor: 0.5}}]}, status: 400, match: {error.reason: '[sample_factor] Value must be >= 1.0'}}

  - name: a number in the source reranks the hits
    steps:
      - do: POST /piped-hits/_search
        body: {search_pipeline: {response_processors: [{rerank: {by_field: {target_field: n, remove_target_field: true, keep_previous_score: true}}}]}}
        differs:
          name: neural-search
          tandem: {status: 200, match: {hits.max_score: 4.0, hits.hits.0._id: '4', hits.hits.0._source: {kind: c, public: true, previous_score: 1.0}}}
          opensearch: {status: 400}
      - {do: POST /piped-hits/_search, body: {search_pipeline: {response_processors: [{rerank: {by_field: {target_field: kind}}}]}}, status: 400}
