"""An application and both shippers behind each balancer, all writing to one pair."""

import contextlib
import time
from collections import Counter
from collections.abc import Iterator

from lib import Failure
from lib.clusters import LIMIT_SECONDS, awaited
from lib.repeated import Repeated

from .balancers import CERTIFICATE, HAProxy, Nginx, create_certificate
from .shippers import Rsyslog, SyslogNg
from .sites import Site, Sites
from .writers import STORED, USER, Application, Writer, create_index

LINE_PAUSE_SECONDS = 0.5
TALLY_PAUSE_SECONDS = 1.0
# Lines that each application must get acknowledged before a step is judged.
FURTHER_LINES = 4
# nginx's timeout and the standby's hold of a write, with room for a busy machine. A hanging request takes a minute.
MAX_REQUEST_SECONDS = 40.0
# A request fails if it is under way when its node is killed or marked down.
MAX_TURNED_AWAY = 3


def add_user(site: Site) -> None:
    site.add_user(USER, ["cluster_composite_ops", "cluster:monitor/main"], "logs*", ["index", "create_index"])


class Traffic:
    def __init__(self, sites: Sites) -> None:
        place = sites.place
        self.sites = sites
        create_certificate(place)
        self.balancers = [HAProxy(place), Nginx(place)]
        self.applications = [Application(balancer.name, balancer.url, str(place.folder / CERTIFICATE)) for balancer in self.balancers]
        self.shippers = [kind(place, balancer) for kind in (Rsyslog, SyslogNg) for balancer in self.balancers]
        self.writers: list[Writer] = [*self.applications, *self.shippers]

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """In the end, both regions must have every line once."""
        add_user(self.sites.leader)
        for writer in self.writers:
            create_index(self.sites.leader, writer.index)
        self.sites.await_standby()
        for balancer in self.balancers:
            balancer.start()
        for shipper in self.shippers:
            shipper.process.start()
        with contextlib.ExitStack() as threads:
            for writer in self.writers:
                threads.enter_context(Repeated(writer.send, LINE_PAUSE_SECONDS))
            self.judge("before any fault")
            yield
        self.sites.await_standby()
        for region in (self.sites.leader, self.sites.standby):
            if problems := self.await_lines(region):
                raise Failure(f"in the end, in {region.name}: {'; '.join(problems)}")
        print(f"ok    both regions have every line once: {', '.join(f'{writer.name} {len(writer.sent)}' for writer in self.writers)}")

    @contextlib.contextmanager
    def taken_out(self, region: Site) -> Iterator[None]:
        """Takes a region out of both balancers as the manual says, and puts it back in the end."""
        for balancer in self.balancers:
            balancer.take_out(region.host)
        yield
        for balancer in self.balancers:
            balancer.put_back()

    def judge(self, step: str, max_turned_away: float = MAX_TURNED_AWAY) -> None:
        """Fails unless writes go on, the leader has every line so far once, and no balancer has let requests hang or turned them away."""
        wanted = {application: len(application.sent) + FURTHER_LINES for application in self.applications}
        awaited(f"acknowledged writes, {step}", lambda: all(len(application.sent) >= count for application, count in wanted.items()))
        problems = self.await_lines(self.sites.leader)
        notes = []
        for application in self.applications:
            attempts = application.take_attempts()
            errors = Counter(attempt.outcome for attempt in attempts if attempt.outcome != STORED)
            longest = max(attempt.seconds for attempt in attempts)
            notes.append(f"{application.name}: at most {longest:.1f} s, {dict(errors) or 'no error'}")
            turned_away = sum(attempt.is_turned_away for attempt in attempts)
            if turned_away > max_turned_away:
                problems.append(f"{application.name} has turned {turned_away} requests away")
            if longest > MAX_REQUEST_SECONDS:
                problems.append(f"{application.name} has kept a request for {longest:.0f} s")
        if problems:
            raise Failure(f"{step}: {'; '.join(problems)} ({'; '.join(notes)})")
        print(f"ok    {step} ({'; '.join(notes)})")

    def await_lines(self, region: Site) -> list[str]:
        """Waits for the lines that have been sent so far. Returns a sentence for each writer whose lines are lost or doubled."""
        counts = {writer: len(writer.sent) for writer in self.writers}
        deadline = time.monotonic() + LIMIT_SECONDS
        problems = []
        for writer, count in counts.items():
            while (tally := writer.tally(region, count)).lost and time.monotonic() < deadline:
                time.sleep(TALLY_PAUSE_SECONDS)
            if tally.lost or tally.doubled:
                problems.append(f"{writer.name} has lost {tally.lost} and doubled {tally.doubled} of {count} lines")
        return problems
