"""Reads the requests in the fenced blocks of a Markdown page."""
import json
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from .server import Request

# A fenced block, or the text that a Liquid template captures to show it as one.
BLOCK = re.compile(r"^ *```\w* *\n(.*?)^ *```|\{% capture \w+_rest %\}(.*?)\{% endcapture", re.DOTALL | re.MULTILINE)
REQUEST = re.compile(r"^ *(GET|HEAD|PUT|POST|PATCH|DELETE) +(\S+) *(\{.*)?(?:.*)\n", re.MULTILINE)
TEMPLATE_TAG = re.compile(r"\{% *(?:end)?raw *%\}")
TRIPLE_QUOTED = re.compile(r'"""(.*?)"""', re.DOTALL)
# A placeholder in the path marks a list of routes, not a request.
PLACEHOLDER = re.compile(r"<[A-Za-z_ ,-]+>|\{[A-Za-z_ -]+\}|^https?:")
# These would make the server connect to another host.
NAMES_A_HOST = re.compile(r'seeds"|proxy_address"|"type" *: *"(s3|azure|gcs|hdfs|url)"|"remote" *: *\{\s*"host"')


def requests_of(page: Path) -> Iterator[Request]:
    for fenced, captured in BLOCK.findall(TEMPLATE_TAG.sub("", page.read_text())):
        parts = REQUEST.split(fenced or captured)[1:]
        for method, path, beginning, rest in zip(*[iter(parts)] * 4, strict=True):
            body = TRIPLE_QUOTED.sub(lambda text: json.dumps(text[1]), (beginning or "") + rest).strip()
            if not PLACEHOLDER.search(path) and not NAMES_A_HOST.search(body):
                yield Request(method, "/" + quote(path.lstrip("/"), safe="/?&=,*:%+@$!;()'"), body + "\n" if body else "")
