"""rsyslog and syslog-ng, with the configurations of the manual's page on log shippers. Each follows a file, and sends to a balancer."""

from abc import abstractmethod

from lib.processes import Child

from .balancers import CERTIFICATE, Balancer
from .sites import PASSWORD
from .workplace import Workplace, replaced
from .writers import Writer

# rsyslog retries a batch of one line in cases where it drops a larger one.
BURST_LINES = 5


class Shipper(Writer):
    language: str

    def __init__(self, place: Workplace, balancer: Balancer) -> None:
        super().__init__(f"{self.language}-{balancer.name}")
        self.place = place
        self.work = place.folder / self.name
        self.work.mkdir()
        self.lines = self.work / "lines"
        self.lines.touch()
        self.file = self.work / "conf"
        replacements = {
            "https://balancer:9200": balancer.url,
            "/etc/balancer-ca.pem": str(place.folder / CERTIFICATE),
            "PASSWORD": PASSWORD,
            '"logs"': f'"{self.index}"',
        }
        self.file.write_text(self.complete(replaced(place.configuration("shippers.md", self.language), replacements)))
        self.process = self.program()

    @abstractmethod
    def complete(self, text: str) -> str:
        """Adds the input to the manual's output."""

    @abstractmethod
    def program(self) -> Child: ...

    def send(self) -> None:
        lines = [f'line {len(self.sent) + number}: "größe" \\' for number in range(BURST_LINES)]
        with self.lines.open("a", encoding="utf-8") as file:
            file.write("".join(f"{line}\n" for line in lines))
        self.sent += lines


class Rsyslog(Shipper):
    language = "rsyslog"

    def complete(self, text: str) -> str:
        source = f'input(type="imfile" file="{self.lines}" tag="lines" ruleset="tandem")'
        text = replaced(text, {"/var/log": str(self.work)})
        return f'global(workDirectory="{self.work}")\nmodule(load="imfile")\n{text}{source}\n'

    def program(self) -> Child:
        files = ["-f", str(self.file), "-i", f"{self.work}/pid", "-M", f"{self.place.libraries}/rsyslog/"]
        return self.place.debian_program(self.name, "usr/sbin/rsyslogd", "-n", *files)


class SyslogNg(Shipper):
    language = "syslog-ng"

    def complete(self, text: str) -> str:
        driver = self.place.debian / "usr/share/syslog-ng/include/scl/elasticsearch/elastic-http.conf"
        source = f'source s_src {{ file("{self.lines}" flags(no-parse) follow-freq(0.5)); }};'
        return f'@version: 3.38\n@include "{driver}"\n{source}\n{text}'

    def program(self) -> Child:
        files = ["-f", str(self.file), "-R", f"{self.work}/persist", "-p", f"{self.work}/pid", "-c", f"{self.work}/control"]
        modules = f"--module-path={self.place.debian}/usr/lib/syslog-ng/3.38"
        return self.place.debian_program(self.name, "usr/sbin/syslog-ng", "--foreground", "--stderr", "--no-caps", modules, *files)
