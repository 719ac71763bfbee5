"""Holds the costs of the two sizes to their limits."""

from collections.abc import Iterator

from . import steps
from .meter import MB
from .steps import Steps

GROWTH = 10
# For the noise of a measurement: a factor, CPU seconds, and bytes.
TOLERANCE, SLACK_SECONDS, SLACK_BYTES = 1.2, 1.0, 4 * MB
# What a step may read of an index whose files it does not need.
SHARE_OF_UNCHANGED = 0.02
SWITCHOVER_SECONDS = 5
FIRST_TO_LATER = 1.5

# What is limited, its figure, and the limit.
Limit = tuple[str, float, float]


def of_growth(small: Steps, full: Steps) -> Iterator[Limit]:
    # A replay costs what was written since the last flush, which is anything up to the threshold at either size.
    # Whether a few more writes make a large merge due is chance at either size, too.
    for name, cost in full.meter.costs.items():
        if not name.startswith((steps.REPLAY, steps.MERGES)):
            yield f"{name}: s of CPU", cost.cpu, small.meter.costs[name].cpu * GROWTH * TOLERANCE + SLACK_SECONDS
    yield in_megabytes(steps.SWITCHOVER, full, 2 * small.meter.costs[steps.SWITCHOVER].read)


def of_size(run: Steps, *, fits_into_memory: bool) -> Iterator[Limit]:
    """Of the wall times only that of the slowed disk is judged. The others depend on what else the machine does.

    The limits are shares that are meant for a large index. In a small one, the end of the translog that opening reads is more than these
    shares, so it is allowed on top of them.
    """
    reread = run.reread if fits_into_memory else {}

    costs, unchanged, whole = run.meter.costs, SHARE_OF_UNCHANGED * run.stored, TOLERANCE * run.stored
    yield f"{steps.SWITCHOVER}: s", costs[steps.SWITCHOVER].wall, SWITCHOVER_SECONDS
    yield in_megabytes(steps.REJOIN, run, unchanged + 2 * run.missed + reread.get(steps.REJOIN, 0))
    yield in_megabytes(steps.SECOND_SNAPSHOT, run, unchanged)
    for name in (steps.BOOTSTRAP, steps.SNAPSHOT, steps.BASE, steps.RESTORE):
        yield in_megabytes(name, run, whole)
    # The leader reads the backlog once, and the standby may read it again, to index it and for its merges.
    yield in_megabytes(steps.CATCH_UP, run, unchanged + 3 * run.backlog + reread.get(steps.CATCH_UP, 0))

    # The files of a small segment are a few times the read-ahead, so opening a field cannot be told from reading all of it.
    if fits_into_memory:
        return
    for name in costs:
        if name.startswith(steps.FIRST):
            yield in_megabytes(name, run, FIRST_TO_LATER * costs[name.replace(steps.FIRST, steps.LATER, 1)].read, slack=0)


def in_megabytes(name: str, run: Steps, limit: float, slack: int = SLACK_BYTES) -> Limit:
    return f"{name}: MB read", run.meter.costs[name].read / MB, (limit + slack) / MB


def judge(small: Steps, full: Steps, *, fits_into_memory: bool) -> bool:
    """Prints the limits that are exceeded, and returns whether all hold."""
    limits = [*of_growth(small, full), *of_size(full, fits_into_memory=fits_into_memory)]
    exceeded = [(name, figure, limit) for name, figure, limit in limits if figure > limit]
    for name, figure, limit in exceeded:
        print(f"FAILS {name}: {figure:,.2f}, where {limit:,.2f} is the limit")
    print(f"{len(limits) - len(exceeded)} of {len(limits)} limits hold")
    return not exceeded
