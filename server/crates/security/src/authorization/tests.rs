use super::*;
use serde_json::{Value, json};
use tandem_common::IndexUuid;
use tandem_state::command::{Command, Facts};
use tandem_state::security::Role;
use tandem_state::{AliasMetadata, IndexOrigin};

const SEARCH: &str = "indices:data/read/search";

/// A state with this security document, and these indices with their aliases.
pub(crate) fn state_with(document: &Value, indices: &[(&str, &[&str])]) -> ClusterState {
    let mut state = ClusterState {
        security: Some(serde_json::from_value(document.clone()).unwrap()),
        ..ClusterState::default()
    };
    for (name, aliases) in indices {
        let create = tandem_state::command::CreateIndex {
            name: (*name).to_owned(),
            uuid: IndexUuid((*name).to_owned()),
            creation_date: 1,
            settings: Settings::new(),
            mapping: Default::default(),
            aliases: aliases
                .iter()
                .map(|alias| ((*alias).to_owned(), AliasMetadata::default()))
                .collect(),
            origin: IndexOrigin::Empty,
            histories: Vec::new(),
        };
        Command::CreateIndex(create)
            .apply(&mut state, &mut Facts::new(1, 1))
            .unwrap();
    }
    state
}

/// Returns the grants of the user `u`, given its fields and the node settings.
pub(crate) fn grants(
    state: &ClusterState,
    settings: &[(&str, &str)],
    fields: &Value,
) -> Arc<Grants> {
    let mut user = serde_json::to_value(User {
        name: "u".into(),
        ..User::default()
    })
    .unwrap();
    user.as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    let mut node = Settings::new();
    for (key, value) in settings {
        node.set(format!("plugins.security.{key}"), *value);
    }
    Authorizer::default().grants(state, &node, &serde_json::from_value(user).unwrap())
}

fn reader(patterns: &[&str], rules: Value) -> Value {
    let mut entry = rules;
    (entry["index_patterns"], entry["allowed_actions"]) = (json!(patterns), json!(["read"]));
    json!({"index_permissions": [entry]})
}

#[test]
fn a_user_has_its_own_roles_and_those_of_every_mapping_that_fits() {
    let mappings = json!({
        "by-name": {"users": ["u*"]}, "by-one": {"backend_roles": ["a", "z"]}, "by-all": {"and_backend_roles": ["a", "b"]},
        "by-host": {"hosts": ["10.0.*"]}, "nobody": {},
    });
    let state = state_with(&json!({"role_mappings": mappings}), &[]);
    for (resolution, user, expected) in [
        ("MAPPING_ONLY", json!({"roles": ["own"]}), "by-name own"),
        (
            "MAPPING_ONLY",
            json!({"name": "x", "backend_roles": ["a"]}),
            "by-one",
        ),
        (
            "MAPPING_ONLY",
            json!({"name": "x", "backend_roles": ["a", "b"]}),
            "by-all by-one",
        ),
        (
            "MAPPING_ONLY",
            json!({"name": "x", "address": "::ffff:10.0.0.7"}),
            "by-host",
        ),
        (
            "MAPPING_ONLY",
            json!({"roles": ["own"], "kind": "Injected"}),
            "own",
        ),
        (
            "MAPPING_ONLY",
            json!({"roles": ["own"], "kind": {"Token": "t"}}),
            "",
        ),
        ("BACKENDROLES_ONLY", json!({"backend_roles": ["a"]}), "a"),
        ("BOTH", json!({"backend_roles": ["a"]}), "a by-name by-one"),
    ] {
        let found = grants(&state, &[("roles_mapping_resolution", resolution)], &user);
        assert_eq!(
            Vec::from_iter(found.roles().iter().cloned()).join(" "),
            expected,
            "{user}"
        );
    }
}

#[test]
fn action_groups_may_name_each_other_and_a_token_has_only_its_own_permissions() {
    let document = json!({
        "action_groups": {"one": {"allowed_actions": ["two", "cluster_monitor"]}, "two": {"allowed_actions": ["one", "restapi:admin/roles"]}},
        "roles": {"r": {"cluster_permissions": ["one"]}, "readall": {"cluster_permissions": ["*"]}},
        "api_tokens": {"t": {"expires_at_millis": i64::MAX, "permissions": {"cluster_permissions": ["cluster_all"]}}},
    });
    let state = state_with(&document, &[]);
    let of = |user: Value| grants(&state, &[], &user);
    let grouped = of(json!({"roles": ["r", "readall", "missing"]}));
    assert!(
        grouped.allows_cluster("cluster:monitor/main")
            && grouped.spells("restapi:admin/roles")
            && !grouped.allows_cluster("cluster:admin/x")
    );
    let admin = of(json!({"roles": ["all_access"]}));
    assert!(admin.is_unlimited() && !admin.spells("restapi:admin/roles"));
    assert!(of(json!({"kind": {"Token": "t"}})).allows_cluster("cluster:admin/x"));
    assert!(
        !of(json!({"kind": {"Token": "revoked"}, "roles": ["all_access"]}))
            .allows_cluster("cluster:admin/x")
    );
}

#[test]
fn a_pattern_reaches_an_index_through_its_alias_or_data_stream_and_an_alias_through_all_its_indices()
 {
    let roles = json!({"r": reader(&["a*", "view", "logs"], json!({}))});
    let state = state_with(
        &json!({"roles": roles}),
        &[
            ("a1", &["own", "mixed"]),
            ("b1", &["mixed"]),
            ("c1", &["view"]),
        ],
    );
    let user = grants(&state, &[], &json!({"roles": ["r"]}));
    for name in ["a1", "a9", "own", "view", "c1", "logs", ".ds-logs-000007"] {
        assert!(
            user.allows(&state, SEARCH, name) && !user.allows(&state, "indices:admin/delete", name),
            "{name}"
        );
    }
    for name in ["b1", "b9", "mixed", ".ds-other-000001", ""] {
        assert!(!user.allows(&state, SEARCH, name), "{name}");
    }
}

#[test]
fn an_attribute_value_is_not_treated_as_a_pattern() {
    let roles = json!({"r": reader(&["${user.name}-*", "/re-${user.name}/", "${attr.internal.team}*", "${attr.jwt.x:-shared}"], json!({}))});
    let state = state_with(&json!({"roles": roles}), &[]);
    for (name, index, expected) in [
        ("a.b", "a.b-1", true),
        ("a.b", "re-a.b", true),
        ("a.b", "re-axb", false),
        ("*", "x-1", false),
        ("/.+/", "x", false),
        ("u", "shared", true),
    ] {
        let user = grants(
            &state,
            &[],
            &json!({"name": name, "roles": ["r"], "attributes": {"attr.internal.team": ""}}),
        );
        assert_eq!(
            user.allows(&state, SEARCH, index),
            expected,
            "{name} {index}"
        );
    }
}

#[test]
fn a_system_index_requires_an_explicit_permission() {
    let opener = json!({"index_permissions": [{"index_patterns": ["*"], "allowed_actions": ["system:admin/system_index"]}]});
    let state = state_with(
        &json!({"roles": {"opener": opener}}),
        &[(".sys", &["door"]), (".opendistro_security", &[])],
    );
    let allows = |permission: &str, roles: &[&str], name: &str| {
        let settings = [
            ("system_indices.enabled", "true"),
            ("system_indices.indices", ".sys*"),
            ("system_indices.permission.enabled", permission),
        ];
        grants(&state, &settings, &json!({"roles": roles})).allows(&state, SEARCH, name)
    };
    assert!(
        !allows("true", &["all_access"], ".sys")
            && !allows("true", &["all_access"], "door")
            && allows("true", &["all_access"], "other")
    );
    assert!(
        !allows("false", &["all_access", "opener"], ".sys")
            && allows("true", &["all_access", "opener"], "door")
    );
    assert!(!allows(
        "true",
        &["all_access", "opener"],
        ".opendistro_security"
    ));
}

#[test]
fn the_rules_of_all_roles_are_merged_and_an_unrestricted_role_does_not_lift_them() {
    let roles = json!({
        "own": reader(&["a*"], json!({"dls": r#"{"term":{"by":"${user.name}"}}"#, "fls": ["x"]})),
        "open": reader(&["view"], json!({"dls": r#"{"term":{"open":true}}"#, "fls": ["~y"], "masked_fields": ["z"]})),
        "lacking": reader(&["a*"], json!({"dls": r#"{"term":{"team":"${attr.internal.team}"}}"#})),
    });
    let state = state_with(
        &json!({"roles": roles, "salt": "s"}),
        &[("a1", &["view"]), ("b1", &[])],
    );
    let of = |lifts: &str, roles: &[&str], index: &str| {
        grants(
            &state,
            &[("dfm_empty_overrides_all", lifts)],
            &json!({"roles": roles}),
        )
        .restrictions(&state, &state.indices[index])
    };
    let merged = of("false", &["own", "open", "readall"], "a1")
        .unwrap()
        .unwrap();
    let dls = json!([{"term": {"open": true}}, {"term": {"by": "u"}}]);
    assert_eq!(
        json!(merged),
        json!({"dls": dls, "fls": ["~y"], "masked_fields": ["z"], "salt": "s"})
    );
    assert_eq!(of("false", &["own", "readall"], "b1").unwrap(), None);
    assert_eq!(of("true", &["own", "readall"], "a1").unwrap(), None);
    assert_eq!(of("false", &["lacking"], "a1").unwrap_err().status(), 500);
    let settings = [
        ("dls.write_blocked", "true"),
        ("masked_fields.algorithm.default", "SHA-256"),
    ];
    let strict = grants(&state, &settings, &json!({"roles": ["open", "all_access"]}));
    assert_eq!(
        ["a1", "view", "b1"].map(|name| strict.allows(&state, "indices:data/write/index", name)),
        [false, false, true]
    );
    assert_eq!(
        strict
            .restrictions(&state, &state.indices["a1"])
            .unwrap()
            .unwrap()
            .masked_fields,
        ["z::SHA-256"]
    );
}

#[test]
fn a_branch_is_under_the_rules_of_its_source() {
    let roles = json!({
        "tester": reader(&["drill-*"], json!({})),
        "by-chance": reader(&["dr*"], json!({})),
        "by-regex": reader(&["/drill-a.*/"], json!({})),
        "by-name": reader(&["a1"], json!({"fls": ["x"]})),
        "by-alias": reader(&["view"], json!({"fls": ["x"]})),
        "same": reader(&["drill-*"], json!({"fls": ["x"]})),
        "wider": reader(&["drill-*"], json!({"fls": ["y"]})),
    });
    let mut state = state_with(
        &json!({"roles": roles}),
        &[("a1", &["view"]), ("drill-a1", &[])],
    );
    let branch = Arc::make_mut(state.indices.get_mut("drill-a1").unwrap());
    Arc::make_mut(&mut branch.settings).set(
        tandem_common::settings::catalogue::BRANCH_PREFIX.key,
        "drill-",
    );
    for (roles, lifts, expected) in [
        (["tester", "tester"], "false", Ok("")),
        (["tester", "by-name"], "true", Ok("x")),
        (["tester", "by-alias"], "false", Ok("x")),
        (["tester", "wider"], "false", Ok("y")),
        (["by-name", "same"], "false", Ok("x")),
        (["by-name", "wider"], "false", Err(403)),
    ] {
        let user = grants(
            &state,
            &[("dfm_empty_overrides_all", lifts)],
            &json!({"roles": roles}),
        );
        let found = user
            .restrictions(&state, &state.indices["drill-a1"])
            .map(|rules| rules.unwrap_or_default().fls.join(" "));
        assert_eq!(
            found.map_err(|error| error.status()),
            expected.map(str::to_owned),
            "{roles:?}"
        );
    }
    for (roles, expected) in [
        ("tester", true),
        ("by-regex", true),
        ("by-chance", false),
        ("by-chance by-alias", true),
        ("by-name", false),
    ] {
        let user = grants(
            &state,
            &[],
            &json!({"roles": roles.split(' ').collect::<Vec<_>>()}),
        );
        assert_eq!(user.allows(&state, SEARCH, "drill-a1"), expected, "{roles}");
    }
    let settings = [
        ("system_indices.enabled", "true"),
        ("system_indices.indices", "a1"),
    ];
    assert!(
        !grants(&state, &settings, &json!({"roles": ["tester"]}))
            .allows(&state, SEARCH, "drill-a1")
    );
}

#[test]
fn a_token_gets_no_more_of_a_branch_than_its_creator_has() {
    let roles = json!({
        "tester": reader(&["rehearsal-*"], json!({})),
        "by-chance": reader(&["re*"], json!({})),
        "source": reader(&["shop-*"], json!({})),
        "limited": reader(&["shop-*"], json!({"fls": ["x"]})),
    });
    let state = state_with(&json!({"roles": roles}), &[]);
    for (roles, wildcard, expected) in [
        ("tester", "rehearsal-*", true),
        ("all_access", "rehearsal-*", true),
        ("by-chance", "re*", true),
        ("by-chance", "rehearsal-*", false),
        ("by-chance", "rehearsal-shop-orders", false),
        ("by-chance source", "rehearsal-shop-*", true),
        ("tester limited", "rehearsal-*", false),
    ] {
        let user = grants(
            &state,
            &[],
            &json!({"roles": roles.split(' ').collect::<Vec<_>>()}),
        );
        assert_eq!(
            user.may_pass_on(&state, SEARCH, wildcard),
            expected,
            "{roles} {wildcard}"
        );
    }
}

#[test]
fn grants_are_cached_until_the_document_changes() {
    let authorizer = Authorizer::default();
    let settings = Settings::new();
    let user = User::default();
    let before = state_with(&json!({}), &[]);
    let after = state_with(
        &json!({"role_mappings": {"readall": {"users": ["*"]}}}),
        &[],
    );
    let first = authorizer.grants(&before, &settings, &user);
    assert!(
        Arc::ptr_eq(&first, &authorizer.grants(&before, &settings, &user))
            && !first.allows_somewhere(SEARCH)
    );
    assert!(
        authorizer
            .grants(&after, &settings, &user)
            .allows_somewhere(SEARCH)
    );
}

#[test]
fn a_role_that_could_not_be_evaluated_is_refused() {
    let validated = |role: Value| validate_role(&serde_json::from_value::<Role>(role).unwrap());
    builtin_roles()
        .values()
        .try_for_each(validate_role)
        .unwrap();
    validated(reader(
        &["<${user.name}-{now/d}>"],
        json!({"dls": r#"{"terms":{"now":[${user.roles}]}}"#}),
    ))
    .unwrap();
    for role in [
        reader(&["/(/"], json!({})),
        reader(&["a"], json!({"dls": "{"})),
        reader(
            &["a"],
            json!({"dls": r#"{"range":{"at":{"gte":"now-1d"}}}"#}),
        ),
        reader(&["a"], json!({"fls": ["~"]})),
        reader(&["a"], json!({"masked_fields": ["a::/(/::x"]})),
    ] {
        assert!(validated(role.clone()).is_err(), "{role}");
    }
}
