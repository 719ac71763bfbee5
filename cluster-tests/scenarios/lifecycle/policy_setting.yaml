about: The settings that once attached a policy.

indices: [policy-setting]

scenarios:
  - name: they attach none, and a warning says so
    steps:
      - {do: PUT /policy-setting, body: {settings: {opendistro.index_state_management.policy_id: p}}, status: 200, header: {warning: attaches no policy}}
      - {do: PUT /policy-setting/_settings, body: {plugins.index_state_management.policy_id: p}, status: 200, header: {warning: attaches no policy}}
      - {do: PUT /policy-setting/_settings, body: {plugins.index_state_management.policy_id: null}, status: 200, header_absent: [warning]}
