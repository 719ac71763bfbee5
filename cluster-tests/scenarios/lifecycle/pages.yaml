about: What the policy pages of OpenSearch Dashboards and the client libraries ask, and the answer of the plugins that Tandem does not have.

indices: [pages-a, pages-b, pages-c]

scenarios:
  - name: managed indices are listed by a query string, and an index or a policy may be named in the query
    steps:
      - {do: PUT /pages-a, status: 200}
      - {do: PUT /pages-b, status: 200}
      - {do: PUT /pages-c, status: 200}
      - {do: 'PUT /_plugins/_ism/policies?policyID=pages', body: {policy: {description: d, default_state: a, states: [{name: a}]}}, status: 201}
      - {do: 'GET /_plugins/_ism/policies?policyID=pages', status: 200, match: {_id: pages}}
      - {do: 'POST /_plugins/_ism/add?index=pages-*', body: {policy_id: pages}, status: 200, match: {updated_indices: 3}}
      - do: 'GET /_plugins/_ism/explain?from=1&size=1&sortField=managed_index.index&sortOrder=desc&queryString=*%20-.ds*'
        status: 200
        keys: {? '' : [pages-b, total_managed_indices]}
        match: {total_managed_indices: 3}
      - {do: 'GET /_plugins/_ism/explain?queryString=*s-a*,*s-c*', status: 200, keys: {? '' : [pages-a, pages-c, total_managed_indices]}}
      - {do: 'GET /_plugins/_ism/explain?queryString=pages*%20-*c', status: 200, keys: {? '' : [pages-a, pages-b, total_managed_indices]}}
      - {do: 'GET /_plugins/_ism/explain?index=pages-a', status: 200, keys: {? '' : [pages-a, total_managed_indices]}}
      - {do: 'POST /_plugins/_ism/change_policy?index=pages-a', body: {policy_id: pages}, status: 200, match: {updated_indices: 1}}
      - {do: 'POST /_plugins/_ism/retry?index=pages-a', status: 200, match: {updated_indices: 0}}
      - {do: 'POST /_plugins/_ism/remove?index=pages-*', status: 200, match: {updated_indices: 3}}
      - {do: DELETE /_plugins/_ism/policies/pages, status: 200}
      - {do: 'GET /_plugins/_sm/policies?from=0&size=20&sortField=sm_policy.name&sortOrder=desc&queryString=*', status: 200, match: {total_policies: 0}}

  - name: the plugins that are built in are listed
    steps:
      - do: 'GET /_cat/plugins?format=JSON&v=true'
        status: 200
        raw: ['"opensearch-security"', '"opensearch-index-management"', '"opensearch-notifications"', '"opensearch-knn"']

  - name: a plugin that is missing is named in an error object
    steps:
      - do: POST /_plugins/_ppl
        body: {query: source=pages-a}
        status: 400
        match: {error.type: missing_plugin_exception, error.plugin: opensearch-sql}
        regex: {error.reason: no handler found, error.details: PPL}
      - {do: 'POST /_opendistro/_sql?format=json', body: {query: select 1}, status: 400, match: {error.plugin: opensearch-sql}}
      - {do: GET /_plugins/_query/_datasources, status: 400, match: {error.plugin: opensearch-sql}}
      - {do: POST /_plugins/_ml/models/_search, body: {}, status: 400, match: {error.plugin: opensearch-ml}}
      - {do: GET /_plugins/_alerting/monitors/a, status: 400, match: {error.plugin: opensearch-alerting}}
      - {do: GET /_plugins/_rollup/jobs, status: 400, regex: {error.details: rollups}}
