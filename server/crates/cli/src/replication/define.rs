//! `tandem replication group`: creates, edits, shows and deletes the definitions of groups.

use super::{API, FOLLOWER_ROLE, LEADER_ROLE};
use crate::answer::{entries, text};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, to_json};
use crate::plan::{Consent, Plan};
use crate::words::{listed, parse_name, parse_setting, parse_time, quoted};
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::client::{Client as _, decode};
use tandem_api::replication::{GroupJson, GroupPlanJson, GroupRole, GroupsJson};
use tandem_common::wording::named_group_as;
use tandem_common::{Error, Result};

/// What `--accept-data-loss` accepts.
const FENCE_COST: &str = "Writes are then acknowledged without the follower, and are lost if the leader is lost. If the follower was \
    promoted, both clusters take writes, and those of one must be given up.";

/// The definition of a group as the body of a request. An edit sends it back, and must keep the
/// options of a later release too.
#[derive(serde::Deserialize)]
struct EditableGroup {
    definition: Value,
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum Define {
    /// Makes this cluster follow a new group
    Create(Box<Definition>),
    /// Changes the options that are given, and keeps the others
    Edit(Box<Definition>),
    /// Shows the definition of a group, or of all
    Show {
        /// The group
        #[arg(value_parser = parse_name)]
        name: Option<String>,
    },
    /// Deletes a group; its indices go on following, each by itself
    Delete {
        /// The group
        #[arg(value_parser = parse_name)]
        name: String,
        /// Delete a synchronous group although the other cluster cannot be told, or a member is
        /// promoted
        #[arg(long)]
        accept_data_loss: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct Definition {
    /// The group
    #[arg(value_parser = parse_name)]
    name: String,
    /// The connection to the leader
    #[arg(long, value_name = "ALIAS")]
    from: Option<String>,
    /// The leader's indices and data streams to follow, such as 'shop-*'
    #[arg(long)]
    pattern: Option<String>,
    /// Patterns to leave out; like all lists, separated by commas, and '' for none
    #[arg(long, value_name = "PATTERNS")]
    exclude: Option<String>,
    /// The names of the followers, such as 'copy-{{leader_index}}'; '' for those of the leader
    #[arg(long, value_name = "PATTERN")]
    follower_pattern: Option<String>,
    /// Overrides an index setting of the followers; `null` unsets it there, and no value ends the
    /// override
    #[arg(long = "setting", value_name = "KEY=VALUE", value_parser = parse_setting)]
    settings: Vec<(String, String)>,
    /// The leader's templates to keep
    #[arg(long, value_name = "PATTERNS")]
    templates: Option<String>,
    /// Its ingest pipelines to keep
    #[arg(long, value_name = "PATTERNS")]
    pipelines: Option<String>,
    /// Its stored scripts to keep
    #[arg(long, value_name = "PATTERNS")]
    scripts: Option<String>,
    /// Its lifecycle policies to keep
    #[arg(long, value_name = "PATTERNS")]
    policies: Option<String>,
    /// Whether this cluster also replicates the leader's users, roles and all other cluster
    /// metadata
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    standby: Option<bool>,
    /// Whether the leader acknowledges a write only when this cluster has it
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    synchronous: Option<bool>,
    /// How long the leader waits for its follower before it falls back to asynchronous replication,
    /// or 'never'; either side can set it
    #[arg(long, value_name = "TIME", value_parser = parse_limit)]
    alone_after: Option<String>,
    /// Set --alone-after on the leader although its follower does not answer, and may have been
    /// promoted
    #[arg(long, requires = "alone_after")]
    accept_data_loss: bool,
    /// Whether writes to this cluster go on to the leader
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    forward_writes: Option<bool>,
    /// Whether the other requests of applications do too; needs --forward-writes and --standby
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    forward_requests: Option<bool>,
    /// How much later operations are applied; 0s for at once
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    apply_delay: Option<Duration>,
    /// Whether this cluster takes over by itself
    #[arg(long, value_name = "MODE", value_parser = ["automatic", "observe", "off"])]
    failover: Option<String>,
    /// The connection to the witness of the failover
    #[arg(long, value_name = "ALIAS")]
    witness: Option<String>,
    /// How long the leader lease lasts without a renewal
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    lease: Option<Duration>,
    /// How far behind this cluster may be, and still take over
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    max_loss: Option<Duration>,
    /// Whether a former leader follows the new one by itself
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    rejoin: Option<bool>,
    /// The role in the leader cluster, if that is secured; default: the built-in one
    #[arg(long, value_name = "ROLE")]
    leader_role: Option<String>,
    /// The role in this cluster, if it is secured; default: the built-in one
    #[arg(long, value_name = "ROLE")]
    follower_role: Option<String>,
    #[command(flatten)]
    consent: Consent,
}

impl Define {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        match self {
            Define::Create(definition) => definition.put(api, false, output).await?,
            Define::Edit(definition) => definition.put(api, true, output).await?,
            Define::Show { name: Some(name) } => {
                let group: GroupJson = api.read(&path(name)).await?;
                output.print(&group, &definitions_page(std::slice::from_ref(&group)));
            }
            Define::Show { name: None } => {
                let response: GroupsJson = api.read(&format!("{API}/_group")).await?;
                output.print(&response, &definitions_page(&response.groups));
            }
            Define::Delete {
                name,
                accept_data_loss,
                consent,
            } => {
                let group: GroupJson = api.read(&path(name)).await?;
                let mut plan = Plan {
                    fields: json!({"group": name}),
                    ..Plan::default()
                };
                plan.subject
                    .line(&format!("{name}: {}", listed(&group.indices)));
                plan.steps.push(format!(
                    "Delete the group {name}. Its indices stay, and no longer act as one."
                ));
                if *accept_data_loss {
                    plan.warnings.push(FENCE_COST.to_owned());
                }
                if consent.is_given(&plan, output)? {
                    let response = api
                        .call(
                            "DELETE",
                            &format!("{}?accept_data_loss={accept_data_loss}", path(name)),
                            None,
                        )
                        .await?;
                    output.print_line(&response, &format!("group {name} is deleted"));
                }
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn path(name: &str) -> String {
    format!("{API}/_group/{}", segment(name))
}

/// Parses a time or `never`, and returns it as the API takes it.
fn parse_limit(text: &str) -> Result<String, String> {
    if matches!(text, "never" | "-1") {
        Ok("-1".to_owned())
    } else {
        parse_time(text).map(|time| format!("{}ms", time.as_millis()))
    }
}

fn definitions_page(groups: &[GroupJson]) -> Page {
    let mut page = Page::default();
    for GroupJson {
        head, definition, ..
    } in groups
    {
        let does = if head.role == GroupRole::Follower {
            "followed from"
        } else {
            "led for"
        };
        page.gap();
        page.toned(
            Tone::Heading,
            &format!("{}, {does} {}", head.name, head.peer.cluster_name),
        );
        add_definition(&mut page, &to_json(definition));
    }
    page
}

fn add_definition(page: &mut Page, definition: &Value) {
    entries(definition).for_each(|(key, value)| {
        page.line(&format!(
            "  {key}: {}",
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        ))
    });
}

impl Definition {
    async fn put(&self, api: &Api, edits: bool, output: Output) -> Result<()> {
        let name = &self.name;
        let response = match api.fetch("GET", &path(name), None).await {
            Err(error) if error.status() == 404 && !edits => None,
            found => Some(found?),
        };
        let before: Option<GroupJson> = response
            .as_deref()
            .map(|body| decode(&path(name), body))
            .transpose()?;
        let is_led = before
            .as_ref()
            .is_some_and(|group| group.head.role == GroupRole::Leader);
        if let Some(limit) = &self.alone_after
            && edits
            && is_led
            && self.edits_only_alone_after()
        {
            return self.set_alone_after(api, limit, output).await;
        }
        // Putting a group that is led here would reverse its direction.
        if is_led {
            let rejoin = api.command(&format!("replication rejoin --group {}", quoted(name)));
            return Err(Error::illegal_argument(format!(
                "this cluster leads {}, and can edit only --alone-after. Edit it on its follower; or follow it: {rejoin}",
                named_group_as("the group", name)
            )));
        }
        if !edits && before.is_some() {
            return Err(Error::AlreadyExists {
                reason: format!(
                    "{} exists; `replication group edit` changes it",
                    named_group_as("the group", name)
                ),
            });
        }
        let old_body = match &response {
            Some(body) => decode::<EditableGroup>(&path(name), body)?.definition,
            None => json!({}),
        };
        let definition = self.applied_to(old_body)?;
        let mut plan = Plan {
            fields: json!({"group": name, "definition": definition}),
            ..Plan::default()
        };
        add_definition(&mut plan.subject, &definition);
        plan.steps.push(format!(
            "{} the group {name}.",
            if edits { "Change" } else { "Follow" }
        ));
        plan.warnings = warnings(api, before.as_ref(), &definition).await?;
        if self.consent.dry_run {
            plan.name_missing(&missing(api, name, &definition).await);
        }
        if (self.consent.dry_run || !plan.warnings.is_empty())
            && !self.consent.is_given(&plan, output)?
        {
            return Ok(());
        }
        let response = api.call("PUT", &path(name), Some(&definition)).await?;
        output.print_line(
            &response,
            &format!("group {name} follows {}", text(&definition["leader_alias"])),
        );
        Ok(())
    }

    fn edits_only_alone_after(&self) -> bool {
        let given = self.overlaid(json!({}));
        let has_others =
            entries(&given).any(|(key, value)| key != "alone_after" && !value.is_null());
        !has_others && self.failover.is_none()
    }

    async fn set_alone_after(&self, api: &Api, limit: &str, output: Output) -> Result<()> {
        let name = &self.name;
        let body = json!({"alone_after": limit});
        let effect = if limit == "-1" {
            "waits for its follower".to_owned()
        } else {
            format!("goes on without its follower after {limit}")
        };
        let mut plan = Plan {
            fields: json!({"group": name, "definition": body}),
            ..Plan::default()
        };
        plan.steps
            .push(format!("Change the group {name}, so that it {effect}."));
        if self.accept_data_loss && limit != "-1" {
            plan.warnings.push(FENCE_COST.to_owned());
        }
        if !self.consent.is_given_or_unattended(&plan, output)? {
            return Ok(());
        }
        let path = format!(
            "{}/_alone_after?accept_data_loss={}",
            path(name),
            self.accept_data_loss
        );
        output.print_line(
            &api.call("PUT", &path, Some(&body)).await?,
            &format!("group {name} {effect}"),
        );
        Ok(())
    }

    /// Returns `body` with the options that are given. Pure.
    fn overlaid(&self, mut body: Value) -> Value {
        let list = |names: &Option<String>| {
            names.as_ref().map(|names| {
                names
                    .split(',')
                    .filter(|name| !name.is_empty())
                    .collect::<Value>()
            })
        };
        let time = |time: Option<Duration>| time.map(|time| format!("{}ms", time.as_millis()));
        let given = json!({
            "leader_alias": self.from, "pattern": self.pattern, "follower_index_pattern": self.follower_pattern,
            "filters": list(&self.exclude).map(|patterns| json!({"exclude_index": patterns})),
            "templates": list(&self.templates), "pipelines": list(&self.pipelines), "scripts": list(&self.scripts),
            "policies": list(&self.policies), "standby": self.standby, "synchronous": self.synchronous,
            "forward_writes": self.forward_writes, "apply_delay": time(self.apply_delay), "alone_after": self.alone_after,
            "forward_requests": self.forward_requests,
        });
        if self.synchronous == Some(false) {
            body["alone_after"] = Value::Null;
        }
        overlay(&mut body, &given);
        for (key, value) in &self.settings {
            let key = if key.starts_with("index.") {
                key.clone()
            } else {
                format!("index.{key}")
            };
            body["settings"][key] = if value == "null" {
                Value::Null
            } else {
                value.as_str().into()
            };
            body["settings"]
                .as_object_mut()
                .into_iter()
                .for_each(|settings| settings.retain(|_, value| value != ""));
        }
        let failover = json!({
            "mode": self.failover, "witnesses": self.witness.as_ref().map(|alias| [alias]), "lease": time(self.lease),
            "max_loss": time(self.max_loss), "rejoin": self.rejoin,
        });
        overlay(&mut body["failover"], &failover);
        if body["failover"]["mode"] == "off" {
            body["failover"] = Value::Null;
        }
        overlay(
            &mut body["use_roles"],
            &json!({"leader_cluster_role": self.leader_role, "follower_cluster_role": self.follower_role}),
        );
        body
    }

    /// Returns the body of `PUT _group/{name}`: `body` with the options that are given, and the
    /// default roles. Pure.
    fn applied_to(&self, mut body: Value) -> Result<Value> {
        if body["use_roles"].is_null() {
            body["use_roles"] =
                json!({"leader_cluster_role": LEADER_ROLE, "follower_cluster_role": FOLLOWER_ROLE});
        }
        let mut body = self.overlaid(body);
        body.as_object_mut()
            .into_iter()
            .for_each(|fields| fields.retain(|_, value| !value.is_null() && value != ""));
        if body["leader_alias"].is_null() || body["pattern"].is_null() {
            return Err(Error::illegal_argument(
                "a group needs --from and --pattern",
            ));
        }
        if !body["failover"].is_null() && body["failover"]["witnesses"].is_null() {
            return Err(Error::illegal_argument("failover needs --witness"));
        }
        Ok(body)
    }
}

/// Copies the fields of `given` that are not null.
fn overlay(body: &mut Value, given: &Value) {
    entries(given)
        .filter(|(_, value)| !value.is_null())
        .for_each(|(key, value)| body[key] = value.clone());
}

/// Returns what the clusters lack for a definition, or why it would be refused.
async fn missing(api: &Api, name: &str, definition: &Value) -> Vec<String> {
    match api
        .request::<GroupPlanJson>("POST", &format!("{}/_plan", path(name)), Some(definition))
        .await
    {
        Err(error) => vec![error.to_string()],
        Ok(response) => response.missing,
    }
}

/// Returns what this cluster may lose by a definition. `before` is the group as it is, if it
/// exists.
async fn warnings(
    api: &Api,
    before: Option<&GroupJson>,
    definition: &Value,
) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    let old = before.map(|group| &group.definition);
    let old_body = to_json(&old);
    if [
        "leader_alias",
        "pattern",
        "filters",
        "follower_index_pattern",
    ]
    .iter()
    .any(|key| old_body[key] != definition[key])
    {
        let renamed = definition["follower_index_pattern"]
            .as_str()
            .unwrap_or("{{leader_index}}");
        let pattern = renamed.replace("{{leader_index}}", text(&definition["pattern"]));
        let mut own = super::open_indices(api).await?;
        own.retain(|index| {
            super::matches(&pattern, index)
                && before.is_none_or(|group| !group.indices.contains(index))
        });
        if !own.is_empty() {
            let own = listed(&own);
            warnings.push(format!("Indices of this cluster match the pattern. They take the leader's state, or are retired: {own}."));
        }
    }
    if definition["standby"] == true && old.is_none_or(|old| old.standby != Some(true)) {
        warnings.push("The users, roles and other cluster metadata of this cluster are replaced by the leader's.".to_owned());
    }
    if old.is_some_and(|old| old.apply_delay != "0s") && definition["apply_delay"] == "0ms" {
        warnings.push("All that the delay holds back is applied, mistakes included.".to_owned());
    }
    Ok(warnings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;

    #[derive(clap::Parser)]
    struct Line {
        #[command(flatten)]
        definition: Definition,
    }

    fn applied(words: &str, before: Value) -> Result<Value> {
        Line::parse_from(["edit", "shop"].into_iter().chain(words.split(' ')))
            .definition
            .applied_to(before)
    }

    #[test]
    fn an_edit_changes_only_what_is_given() {
        let words = "--from east --pattern s* --synchronous --standby --witness w --lease 2s --exclude a,b --setting number_of_replicas=0";
        let created = applied(words, json!({})).unwrap();
        assert_eq!(
            created["failover"],
            json!({"witnesses": ["w"], "lease": "2000ms"})
        );
        assert_eq!(
            (&created["filters"], &created["standby"]),
            (&json!({"exclude_index": ["a", "b"]}), &json!(true))
        );
        let edited = applied(
            "--synchronous=false --failover off --setting number_of_replicas= --exclude=",
            created.clone(),
        )
        .unwrap();
        assert_eq!(
            (
                &edited["synchronous"],
                edited.get("failover"),
                &edited["settings"]
            ),
            (&json!(false), None, &json!({}))
        );
        assert_eq!(
            (&edited["pattern"], &edited["filters"]),
            (&created["pattern"], &json!({"exclude_index": []}))
        );
        let unset = applied("--setting routing.allocation.require.temp=null", created).unwrap();
        assert_eq!(
            unset["settings"],
            json!({"index.number_of_replicas": "0", "index.routing.allocation.require.temp": null})
        );
        assert!(
            applied("--from east", json!({})).is_err()
                && applied("--failover observe", edited).is_err()
        );
    }
}
