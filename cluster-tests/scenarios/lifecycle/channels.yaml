about: Notification channels, and the policies that name a receiver. No host is allowed here, so nothing is sent.

scenarios:
  - name: a channel is created, listed, muted and deleted
    steps:
      - {do: GET /_plugins/_notifications/features, status: 200, match: {allowed_config_type_list: [slack, chime, webhook, microsoft_teams]}}
      - do: POST /_plugins/_notifications/configs
        body: &team {config_id: team, name: ignored, config: {name: The team, config_type: slack, slack: {url: 'http://127.0.0.1:1/a'}}}
        status: 200
        match: {config_id: team}
        header: {warning: allowlist}
      - {do: POST /_plugins/_notifications/configs, body: *team, status: 409}
      - do: POST /_plugins/_notifications/configs/
        body: {config: {name: Pager, config_type: webhook, webhook: {url: 'http://127.0.0.1:1/b'}}}
        status: 200
        capture: {pager: config_id}
      - do: GET /_plugins/_notifications/configs/team
        status: 200
        match: {total_hits: 1, config_list.0.config: {name: The team, description: '', config_type: slack, is_enabled: true, slack: {url: 'http://127.0.0.1:1/a'}}}
      - do: 'GET /_plugins/_notifications/configs?from_index=0&max_items=1&sort_field=name&sort_order=asc&config_type=slack,webhook'
        status: 200
        match: {total_hits: 2, config_list.0.config.webhook.method: POST}
        length: {config_list: 1}
      - {do: 'GET /_plugins/_notifications/configs?query=team', status: 200, match: {total_hits: 1}}
      - {do: GET /_plugins/_notifications/channels, status: 200, keys: {channel_list.0: [config_id, name, description, config_type, is_enabled]}}
      - {do: GET /_plugins/_notifications/feature/test/team, status: 400, raw: [notifications.webhook.allowlist]}
      - do: PUT /_plugins/_notifications/configs/team
        body: {config: {name: The team, config_type: slack, is_enabled: false, slack: {url: 'http://127.0.0.1:1/a'}}}
        status: 200
      - {do: POST /_plugins/_notifications/feature/test/team, status: 423}
      - {do: 'DELETE /_plugins/_notifications/configs?config_id_list=team,none', status: 404}
      - {do: 'DELETE /_plugins/_notifications/configs?config_id_list=team,${pager}', status: 200, match: {delete_response_list.team: OK}}
      - {do: GET /_plugins/_notifications/configs/team, status: 404}

  - name: a channel that is invalid is refused
    steps:
      - {do: &create POST /_plugins/_notifications/configs, body: {config: {name: n, config_type: email, email: {}}}, status: 400, raw: [not supported]}
      - {do: *create, body: {config: {name: n, config_type: chime, chime: {url: 'ftp://127.0.0.1:1/a'}}}, status: 400, raw: [Invalid URL]}
      - do: *create
        body: {config: {name: n, config_type: webhook, webhook: {url: 'http://127.0.0.1:1/', header_params: {a: "b\r\nc: d"}}}}
        status: 400
        raw: [header_params]
      - {do: *create, body: {config: {name: n, config_type: webhook, webhook: {url: 'http://127.0.0.1:1/', header_params: {Host: h}}}}, status: 400}

  - name: a policy keeps a destination whose URL is a placeholder, and needs exactly one receiver
    steps:
      - do: PUT /_plugins/_ism/policies/tells
        body:
          policy:
            description: d
            default_state: a
            states: [{name: a, actions: [{notification: {destination: {chime: {url: <URL>}}, message_template: {source: 'Of {{ctx.index}}'}}}]}]
        status: 201
      - {do: GET /_plugins/_ism/policies/tells, status: 200, match: {policy.states.0.actions.0.notification.destination.chime.url: <URL>}}
      - {do: DELETE /_plugins/_ism/policies/tells, status: 200}
      - do: PUT /_plugins/_ism/policies/tells
        body: {policy: {description: d, default_state: a, states: [{name: a}], error_notification: {message_template: {source: s}}}}
        status: 400
        raw: [either a destination or a channel]
