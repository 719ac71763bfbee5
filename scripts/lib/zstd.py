"""Zstandard through the system's library. Python has none before 3.14, and a process for each of many small objects is too slow."""

import ctypes
import functools
import re

from . import Failure

MAGIC = b"\x28\xb5\x2f\xfd"
LEVEL = 1
EXPANDED_BYTES_MAX = 16 << 20


@functools.cache
def library() -> ctypes.CDLL:
    try:
        zstd = ctypes.CDLL("libzstd.so.1")
    except OSError as problem:
        raise Failure("libzstd is missing; install the package libzstd1") from problem
    buffer = (ctypes.c_char_p, ctypes.c_size_t)
    zstd.ZSTD_compressBound.argtypes = [ctypes.c_size_t]
    zstd.ZSTD_compress.argtypes = [*buffer, *buffer, ctypes.c_int]
    zstd.ZSTD_decompress.argtypes = [*buffer, *buffer]
    zstd.ZSTD_findFrameCompressedSize.argtypes = buffer
    # Read as signed, an error code is negative.
    for function in (zstd.ZSTD_compressBound, zstd.ZSTD_compress, zstd.ZSTD_decompress, zstd.ZSTD_findFrameCompressedSize):
        function.restype = ctypes.c_ssize_t
    return zstd


def compress(content: bytes) -> bytes:
    frame = ctypes.create_string_buffer(library().ZSTD_compressBound(len(content)))
    length = library().ZSTD_compress(frame, len(frame), content, len(content), LEVEL)
    if length < 0:
        raise Failure(f"Zstandard has failed with error {-length}")
    return ctypes.string_at(frame, length)


def expand_frames(content: bytes) -> list[bytes]:
    """Decompresses every frame, wherever in `content` it begins."""
    found = []
    expanded = ctypes.create_string_buffer(EXPANDED_BYTES_MAX)
    for magic in re.finditer(re.escape(MAGIC), content):
        rest = content[magic.start() :]
        frame_length = library().ZSTD_findFrameCompressedSize(rest, len(rest))
        if frame_length < 0:
            continue
        length = library().ZSTD_decompress(expanded, len(expanded), rest, frame_length)
        if length < 0:
            raise Failure(f"the frame at {magic.start()} cannot be expanded: error {-length}")
        found.append(ctypes.string_at(expanded, length))
    return found
