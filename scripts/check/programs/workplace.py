"""Where a check finds the programs and their configurations, and keeps its files."""

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from lib import Failure
from lib.processes import Child, Word


@dataclass(frozen=True)
class Workplace:
    binary: str
    programs: Path
    manual: Path
    folder: Path

    @property
    def debian(self) -> Path:
        """The root of the unpacked packages."""
        return self.programs / "root"

    @property
    def libraries(self) -> Path:
        return next((self.debian / "usr/lib").glob("*-linux-gnu"))

    def configuration(self, page: str, language: str) -> str:
        """Returns the page's only fenced block in that language."""
        blocks: list[str] = re.findall(rf"^```{language}\n(.*?)^```", (self.manual / page).read_text(), re.DOTALL | re.MULTILINE)
        if len(blocks) != 1:
            raise Failure(f"{page} has {len(blocks)} blocks of {language} instead of one")
        return blocks[0]

    def debian_program(self, name: str, path: str, *arguments: Word) -> Child:
        """Returns a process that is not started yet. It runs in the check's folder, where the manual's relative file names lead."""
        libraries = [self.debian / "usr/lib/syslog-ng", *self.debian.glob("**/lib/*-linux-gnu")]
        environment = {"PATH": os.environ["PATH"], "LD_LIBRARY_PATH": ":".join(map(str, libraries))}
        return Child(["env", "--chdir", self.folder, self.debian / path, *arguments], self.folder / f"{name}.log", environment)


def replaced(text: str, replacements: Mapping[str, str]) -> str:
    """Fills in what a reader would. Fails if the manual no longer has one of the places."""
    for old, new in replacements.items():
        if old not in text:
            raise Failure(f"the manual's configuration lacks {old}:\n{text}")
        text = text.replace(old, new)
    return text
