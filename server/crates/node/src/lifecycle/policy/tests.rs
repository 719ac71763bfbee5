use super::*;

fn with_state(state: Value) -> Value {
    json!({"description": "", "default_state": "a", "states": [state]})
}

fn with_action(action: Value) -> Value {
    with_state(json!({"name": "a", "actions": [action]}))
}

#[test]
fn an_invalid_policy_is_rejected_with_the_reason() {
    let with_conditions = |conditions| {
        with_state(
            json!({"name": "a", "transitions": [{"state_name": "a", "conditions": conditions}]}),
        )
    };
    for (policy, reason) in [
        (json!({"x": 1}), "Invalid field: [x] found in Policy."),
        (
            with_state(json!({"name": "b"})),
            "Policy must have a valid default state",
        ),
        (
            with_state(json!({"name": "a", "transitions": [{"state_name": "b"}]})),
            "pointing to a nonexistent state=b",
        ),
        (
            with_state(
                json!({"name": "a", "actions": [{"delete": {}}], "transitions": [{"state_name": "a"}]}),
            ),
            "if using delete action",
        ),
        (
            with_conditions(json!({"min_doc_count": 1, "min_size": "1b"})),
            "more than one Transition condition",
        ),
        (
            with_conditions(json!({"min_doc_count": 0})),
            "must be greater than 0",
        ),
        (
            with_conditions(json!({"min_index_age": "7"})),
            "min_index_age",
        ),
        (
            with_action(json!({"rollup": {}})),
            "[rollup] is not supported",
        ),
        (with_action(json!({"shrink": {}})), "Exactly one option"),
        (
            with_action(json!({"open": {}, "close": {}})),
            "exactly one type",
        ),
        (
            with_action(json!({"delete": {"x": 1}})),
            "Invalid field: [x]",
        ),
        (
            with_action(json!({"replica_count": {"number_of_replicas": -1}})),
            "non-negative",
        ),
        (
            with_action(json!({"alias": {"actions": [{"add": {"index": "other", "alias": "x"}}]}})),
            "its applied index",
        ),
    ] {
        let error = Policy::parse(&policy).unwrap_err().to_string();
        assert!(error.contains(reason), "{policy}: {error}");
    }
}

#[test]
fn a_stored_definition_has_the_defaults_and_can_be_sent_again() {
    let mut sent = with_action(json!({"rollover": {"min_doc_count": 2}}));
    sent["ism_template"] = json!({"index_patterns": ["logs-*"]});
    let stored = Policy::parse(&sent).unwrap().definition("p", &sent, 5);
    let retry = json!({"count": 3, "backoff": "exponential", "delay": "1m"});
    assert_eq!(
        stored["states"][0]["actions"],
        json!([{"retry": retry, "rollover": {"min_doc_count": 2, "copy_alias": false}}])
    );
    assert_eq!(
        stored["ism_template"],
        json!([{"index_patterns": ["logs-*"], "priority": 0, "last_updated_time": 5}])
    );
    assert_eq!(
        Policy::parse(&stored).unwrap().definition("p", &stored, 5),
        stored
    );
}
