"""The proxy between the nodes and a bucket."""

import threading

from rest_leader.link import Link


class Gateway(Link):
    """It can swallow one upload, which then gets no response. It also counts the requests that delete."""

    def __init__(self, url: str) -> None:
        self.stalls = threading.Semaphore(0)
        self.stalled = 0
        self.deletions = 0
        super().__init__(url)

    def stall_next_upload(self) -> None:
        self.stalls.release()

    def swallows(self, chunk: bytes) -> bool:
        line = chunk.partition(b"\r\n")[0]
        if line.startswith(b"DELETE /") or (line.startswith(b"POST /") and b"?delete" in line):
            self.deletions += 1
        if line.startswith(b"PUT /") and (b"/packs/" in line or b"/marks/" in line) and self.stalls.acquire(blocking=False):
            self.stalled += 1
            return True
        return False
