"""A TCP proxy on loopback that can be cut or slowed, and that counts the HTTP requests which it passes on."""

import contextlib
import socket
import threading
import time
import urllib.parse

CHUNK_BYTES = 1 << 18


class Link:
    """Leads to one URL. Its threads end with the program."""

    def __init__(self, url: str) -> None:
        parts = urllib.parse.urlsplit(url)
        self.target = (parts.hostname or "", parts.port or 80)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.requests = 0
        self.is_cut = False
        self.bulk_delay_seconds = 0.0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(self.target)
            except OSError:
                client.close()
                continue
            threading.Thread(target=self.carry, args=(client, server, True), daemon=True).start()
            threading.Thread(target=self.carry, args=(server, client, False), daemon=True).start()

    def swallows(self, chunk: bytes) -> bool:
        """Whether these bytes of a request, and all later ones of its connection, are dropped in silence."""
        return False

    def carry(self, source: socket.socket, sink: socket.socket, has_requests: bool) -> None:
        """A cut ends a connection with the next bytes that it should carry, so also in the middle of a response."""
        with source, contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (chunk := source.recv(CHUNK_BYTES)) and not self.is_cut:
                if has_requests and self.swallows(chunk):
                    while source.recv(CHUNK_BYTES):
                        pass
                    break
                if has_requests:
                    self.requests += chunk.count(b" HTTP/1.1\r\n")
                    if b"/_bulk" in chunk:
                        time.sleep(self.bulk_delay_seconds)
                sink.sendall(chunk)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
