#!/usr/bin/env python3
"""Runs the fenced commands and requests of the README and of docs/, as they stand.

    scripts/check/manual-check.py BINARY [PAGE...]

Each page runs in one bash, in an empty folder and in namespaces of its own, so it has the usual ports, reaches no other host and leaves no
process behind. cluster-tests/manual/pages.sh prepares what a page takes for granted. Without PAGE the README and docs/guide run, and with
TANDEM_ROUNDS=full every page.
"""

import os
import re
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```", re.S | re.M)
REQUEST = re.compile(r"^(GET|HEAD|PUT|POST|PATCH|DELETE) +(\S+).*\n", re.M)
NAMESPACES = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
PAGE_SECONDS = 180
# Their commands need a container engine or a build. These scripts do the same, but not word for word.
LEFT_OUT = {
    "docs/guide/install.md": "scripts/check/package-check.sh",
    "docs/guide/kubernetes.md": "scripts/check/kubernetes.sh",
    "docs/reference/deployment/containers.md": "scripts/check/compose-check.sh",
    "docs/reference/deployment/helm-chart.md": "scripts/check/kubernetes.sh",
    "docs/reference/deployment/packages.md": "scripts/check/package-check.sh",
    "docs/internals/testing.md": "scripts/check.sh",
}


def requests(text):
    """Translates requests in the language of the console into calls of `request`."""
    parts = REQUEST.split(text)[1:]
    return "".join(
        f"request {method} {shlex.quote(path)} {shlex.quote(body.strip())}\n" for method, path, body in zip(*[iter(parts)] * 3)
    )


def commands(page):
    """Yields each block of a page that can be run, as bash."""
    for indent, language, text in FENCE.findall((ROOT / page).read_text()):
        text = re.sub(f"^{indent}", "", text, flags=re.M)
        if language == "sh":
            yield text
        elif REQUEST.match(text):
            yield requests(text)
        elif language == "json" and page.startswith("docs/reference/search/"):
            yield f"request POST /example/_search {shlex.quote(text)}\n"


def run(binary, page, blocks):
    """Returns the output of a page that fails, and None otherwise."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as output:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("TANDEM_")}
        environment.update(ROOT=str(ROOT), BINARY=binary, PAGE=page)
        command = [*NAMESPACES, "bash", str(ROOT / "cluster-tests/manual/run.sh"), *blocks]
        try:
            subprocess.run(
                command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=PAGE_SECONDS, check=True
            )
        except subprocess.SubprocessError as error:
            output.seek(0)
            return f"{output.read()[-4000:]}\n{type(error).__name__}"
        return None


def tier_pages():
    pattern = "docs/**/*.md" if os.environ.get("TANDEM_ROUNDS") == "full" else "docs/guide/*.md"
    return ["README.md", *sorted(str(path.relative_to(ROOT)) for path in ROOT.glob(pattern))]


def main():
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    if subprocess.run([*NAMESPACES, "ip", "link", "set", "lo", "up"], capture_output=True, check=False).returncode:
        sys.exit("manual: this needs user namespaces and `ip`; install the package iproute2")
    binary = str(Path(sys.argv[1]).resolve())
    names = sys.argv[2:] or tier_pages()
    for page in filter(LEFT_OUT.get, names):
        print(f"manual: {page} is not run; see {LEFT_OUT[page]}")
    pages = {page: blocks for page in names if page not in LEFT_OUT and (blocks := list(commands(page)))}
    with ThreadPoolExecutor(2) as pool:
        outputs = dict(zip(pages, pool.map(lambda page: run(binary, page, pages[page]), pages)))
    failed = {page: output for page, output in outputs.items() if output}
    for page, output in failed.items():
        print(f"--- {page}\n{output}")
    print(f"manual: {sum(map(len, pages.values()))} blocks on {len(pages)} pages; failed: {', '.join(failed) or 'none'}")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
