about: What a node counts of its requests, and its keystore.

scenarios:
  - name: requests are counted under the name of their handler
    steps:
      - {do: GET /_cluster/health, status: 200}
      - {do: GET /_nodes/usage/rest_actions, status: 200, raw: ['"cluster_health_action":[1-9]']}
      - {do: 'GET /_cat/thread_pool/management?h=completed', status: 200, raw: ['^[1-9]']}

  - name: the keystore has no password
    steps:
      - {do: POST /_nodes/reload_secure_settings, status: 200, match: {_nodes.successful: 1}, raw: ['"name":"[^"]+"\}']}
      - {do: POST /_nodes/_local/reload_secure_settings, body: {secure_settings_password: x}, status: 200, raw: ['"reload_exception":\{"type":"security_exception"']}
