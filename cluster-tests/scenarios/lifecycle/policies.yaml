about: Lifecycle policies are stored, listed and deleted. The answers follow the documentation of OpenSearch's plugin.

scenarios:
  - name: a policy is created once, and replaced only with its numbers
    steps:
      - do: PUT /_plugins/_ism/policies/kept
        body: &policy {policy: {description: d, default_state: a, states: [{name: a, actions: [{rollover: {min_doc_count: 2}}]}]}}
        status: 201
        header: {location: /_plugins/_ism/policies/kept}
        match: {_id: kept, _version: 1, policy.policy.states.0.actions.0.retry: {count: 3, backoff: exponential, delay: 1m}}
        capture: {seq: _seq_no}
      - {do: PUT /_opendistro/_ism/policies/kept, body: *policy, status: 409, error: {type: version_conflict_engine_exception}}
      - {do: 'PUT /_plugins/_ism/policies/kept?if_seq_no=${seq}&if_primary_term=1', body: *policy, status: 200, match: {_version: 2}}
      - {do: 'PUT /_plugins/_ism/policies/kept?if_seq_no=${seq}&if_primary_term=1', body: *policy, status: 409}
      - {do: GET /_plugins/_ism/policies/kept, status: 200, match: {policy.policy_id: kept, policy.ism_template: null}}
      - {do: 'GET /_plugins/_ism/policies?queryString=*ept*&sortField=policy.policy_id.keyword', status: 200, match: {total_policies: 1, policies.0._id: kept}}
      - {do: DELETE /_plugins/_ism/policies/kept, status: 200, match: {result: deleted}}
      - {do: GET /_plugins/_ism/policies/kept, status: 404, error: {type: status_exception, reason: Policy not found}}
      - {do: DELETE /_plugins/_ism/policies/kept, status: 404}

  - name: a policy that is invalid, or whose template competes with another, is refused
    steps:
      - {do: PUT /_plugins/_ism/policies/bad, body: {policy: {x: 1}}, status: 400, error: {type: illegal_argument_exception, reason: 'Invalid field: [x] found in Policy.'}}
      - {do: PUT /_plugins/_ism/policies/bad, body: [], status: 400}
      - {do: PUT /_plugins/_ism/policies, body: {}, status: 400, error: {type: illegal_argument_exception, reason: Missing policy ID}}
      - do: PUT /_plugins/_ism/policies/first
        body: {policy: {description: d, default_state: a, states: [{name: a}], ism_template: {index_patterns: [compete-*]}}}
        status: 201
      - do: PUT /_plugins/_ism/policies/second
        body: {policy: {description: d, default_state: a, states: [{name: a}], ism_template: {index_patterns: [compete-1*]}}}
        status: 400
        error: {type: illegal_argument_exception, like: please use a different priority than 0}
      - {do: DELETE /_plugins/_ism/policies/first, status: 200}
