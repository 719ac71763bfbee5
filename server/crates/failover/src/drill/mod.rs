//! DR drills (drills): a writable branch of a followed group, which ends with a report.
//!
//! A request or a schedule commits the record, and the workflow in `steps` does the rest: `point`
//! chooses what the branch holds, `branch` describes its indices, and `observe` fills the report.
//! The cluster state keeps the branch apart from all real indices.

mod branch;
mod observe;
mod point;
pub mod requests;
mod schedule;
mod steps;

pub use schedule::{delete_schedule, put_schedule};

use crate::group;
use crate::observe::readiness;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::workflow;
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Action, Context, Error, Result, Subject, feature_level, ids};
use tandem_following::{CcrServices, roles};
use tandem_security::access;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::drills::DrillCommand;
use tandem_state::drills::{DEFAULT_PREFIX, Drill, Ending, Phase, Schedule, Terms, is_under};
use tandem_state::groups::Group;

const ACTION: Action = Action("internal:replication/rehearsal");
/// The longest time to live. A branch keeps the files that merges of its source would have freed.
const TTL_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// The longest time to open. The followers keep their history meanwhile.
const TIMEOUT_MAX: Duration = Duration::from_secs(600);
/// The most test users of a drill. Each report keeps their names in the cluster state.
const TEST_USERS_MAX: usize = 50;
/// The longest name of one.
const USER_NAME_BYTES_MAX: usize = 512;
/// How long the leader may take to list its names. One that is away does not prevent a drill.
const LIST_LIMIT: Duration = Duration::from_secs(2);
/// How long a request waits for a commit to reach all nodes.
const PUBLISH_LIMIT: Duration = Duration::from_secs(15);

/// The body of a request for a drill.
#[derive(Clone, Debug)]
pub struct DrillRequest {
    /// What the names of the branch begin with.
    pub prefix: String,
    /// How long the branch stays open.
    pub ttl: Duration,
    /// How long it may take to open.
    pub timeout: Duration,
    /// The users of the test application.
    pub test_users: BTreeSet<String>,
}

impl Default for DrillRequest {
    fn default() -> Self {
        Self {
            prefix: DEFAULT_PREFIX.to_owned(),
            ttl: Duration::from_secs(3600),
            timeout: Duration::from_secs(30),
            test_users: BTreeSet::new(),
        }
    }
}

/// Starts the background tasks.
pub fn start(services: &CcrServices) {
    workflow::start(steps::Drilling(services.clone()));
    schedule::start(services);
}

/// Opens a branch of a followed group, and waits until all its shards have started.
///
/// # Errors
/// A permission is missing; the prefix is invalid or in use; the group is being drilled; the branch
/// did not open.
#[tandem_common::boxed]
pub async fn open(
    services: &CcrServices,
    context: &Context,
    group: &str,
    request: DrillRequest,
) -> Result<Arc<Drill>> {
    let id = ids::random_text_id();
    let terms = terms_of(services, context, group, request).await?;
    let waiting = context.within(terms.timeout + PUBLISH_LIMIT);
    announce(
        services,
        context,
        DrillCommand::Begin(id.clone(), group.to_owned(), terms),
    )
    .await?;
    let has_settled = |state: &ClusterState| {
        state
            .drills
            .get(&id)
            .ok()
            .filter(|one| !matches!(one.phase, Phase::Choosing | Phase::Filling))
            .cloned()
    };
    match services.cluster.wait_for(&waiting, has_settled).await {
        Some(drill) if drill.opened_millis.is_some() => Ok(drill),
        Some(ended) => Err(Error::named(
            "illegal_state_exception",
            409,
            format!("drill [{id}] did not open: {}", ended.detail),
        )),
        None => Err(Error::Timeout {
            reason: format!("drill [{id}] has neither opened nor failed in time"),
        }),
    }
}

/// Ends the drill of a group, and returns its report.
///
/// # Errors
/// The group is not being drilled; a permission is missing.
#[tandem_common::boxed]
pub async fn end(services: &CcrServices, context: &Context, group: &str) -> Result<Arc<Drill>> {
    let state = services.cluster.read_index(context).await?;
    let none = || Error::ResourceNotFound {
        reason: format!("{} has no open drill", named_group(group)),
    };
    let drill = state
        .drills
        .running()
        .find(|one| one.group == group)
        .ok_or_else(none)?;
    require(services, context, &drill.terms)?;
    let id = drill.id.clone();
    let observed = observe::observe(services, drill).await;
    let ending = Ending::Request;
    let detail = "a request has ended it".to_owned();
    submit(
        services,
        context,
        DrillCommand::End {
            id: id.clone(),
            ending,
            detail,
            observed,
        },
    )
    .await?
    .drills
    .get(&id)
    .cloned()
}

/// Returns the drills that the caller may see, newest first, and the schedules by group.
pub fn list(
    services: &CcrServices,
    context: &Context,
) -> (Vec<Arc<Drill>>, Vec<(String, Schedule)>) {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let drills = state
        .drills
        .all
        .iter()
        .rev()
        .filter(|one| is_shown(&one.terms.pattern))
        .cloned()
        .collect();
    let schedules = state
        .drills
        .schedules
        .iter()
        .filter(|(_, schedule)| is_shown(&schedule.terms.pattern));
    (
        drills,
        schedules
            .map(|(group, schedule)| (group.clone(), schedule.clone()))
            .collect(),
    )
}

/// Returns one drill.
///
/// # Errors
/// The id is unknown; a permission is missing.
pub fn get(services: &CcrServices, context: &Context, id: &str) -> Result<Arc<Drill>> {
    let drill = Arc::clone(services.cluster.state().drills.get(id)?);
    require(services, context, &drill.terms).map(|()| drill)
}

/// Deletes a report.
///
/// # Errors
/// As [`get`]; the drill has not ended.
#[tandem_common::boxed]
pub async fn forget(services: &CcrServices, context: &Context, id: &str) -> Result<()> {
    get(services, context, id)?;
    announce(services, context, DrillCommand::Forget(id.to_owned())).await
}

/// Requires the permission of the request on the pattern of the group.
fn require(services: &CcrServices, context: &Context, terms: &Terms) -> Result<()> {
    roles::require_each(
        services,
        context,
        context.action.0,
        std::slice::from_ref(&terms.pattern),
    )
}

/// Checks a request against the permissions of its user and the names of the leader. The command
/// checks the rest.
#[tandem_common::boxed]
async fn terms_of(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: DrillRequest,
) -> Result<Terms> {
    let DrillRequest {
        prefix,
        ttl,
        timeout,
        test_users,
    } = request;
    if ttl.is_zero() || ttl > TTL_MAX || timeout.is_zero() || timeout > TIMEOUT_MAX {
        return Err(Error::illegal_argument(
            "[ttl] must be above 0 and at most 30d, and [timeout] above 0 and at most 10m",
        ));
    }
    let state = services.cluster.state();
    let (group, _) = group::get(services, context, name)?;
    state.followed_group(name)?;
    check_test_users(&state, context, &test_users)?;
    if !access::may_open_branch(&services.access, context, &prefix) {
        // Whoever may read the branch reads every document of the group.
        group::require_whole(
            services,
            context,
            &state,
            &group,
            "indices:data/read/search",
        )?;
        roles::require_each(
            services,
            context,
            "indices:admin/create",
            &[format!("{prefix}*")],
        )?;
    }

    if !group::leader_takes_part(services, &group) {
        return Err(Error::illegal_argument(format!(
            "{} has no consistent points, because its leader is read over REST",
            named_group(name)
        )));
    }
    if !prefix.is_empty() && leader_uses(services, &group, &prefix).await {
        return Err(Error::illegal_argument(format!(
            "the prefix [{prefix}] collides with an index of the leader; choose another"
        )));
    }

    let user = if let Subject::User(user) = &context.subject {
        Some(user.name.clone())
    } else {
        None
    };
    Ok(Terms {
        prefix,
        ttl,
        timeout,
        pattern: group.local_pattern(),
        user,
        test_users,
    })
}

/// Refuses names that would protect nothing, since they lift the refusal of everybody's changes.
/// They need not exist: a directory or a token may bring the user.
fn check_test_users(
    state: &ClusterState,
    context: &Context,
    names: &BTreeSet<String>,
) -> Result<()> {
    if names.is_empty() {
        return Ok(());
    }
    if !matches!(context.subject, Subject::User(_)) {
        return Err(Error::illegal_argument(
            "[test_users] needs security: without it, a request has no user",
        ));
    }
    if state.feature_level < feature_level::TEST_USERS {
        return Err(Error::illegal_argument(
            "[test_users] cannot be used until every node of this cluster is upgraded",
        ));
    }
    let is_invalid =
        |name: &String| name.is_empty() || name.len() > USER_NAME_BYTES_MAX || name.contains('*');
    if names.len() > TEST_USERS_MAX || names.iter().any(is_invalid) {
        return Err(Error::illegal_argument(format!(
            "[test_users] takes at most {TEST_USERS_MAX} names of 1 to {USER_NAME_BYTES_MAX} bytes, and no patterns"
        )));
    }
    Ok(())
}

async fn leader_uses(services: &CcrServices, group: &Group, prefix: &str) -> bool {
    let context = Context::background(ACTION);
    let listing = readiness::list_leader(
        services,
        &context,
        (group.rule.leader_alias.as_str(), &group.peer),
        group.rule.roles.as_ref(),
    );
    clock::timeout(LIST_LIMIT, listing)
        .await
        .and_then(Result::ok)
        .is_some_and(|all| all.iter().any(|index| is_under(prefix, &index.name)))
}

async fn submit(
    services: &CcrServices,
    context: &Context,
    command: DrillCommand,
) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .submit(context, Command::Drill(Box::new(command)))
        .await
}

/// As [`submit`], but waits for all nodes. One that did not know a prefix would forward its writes
/// to the leader.
async fn announce(services: &CcrServices, context: &Context, command: DrillCommand) -> Result<()> {
    publish(
        services,
        &context.within(PUBLISH_LIMIT),
        Command::Drill(Box::new(command)),
    )
    .await?;
    Ok(())
}
