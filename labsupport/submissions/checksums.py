"""Reduce an answer to checksums of its token sequences, by which the grader finds similar answers."""

from __future__ import annotations

import keyword
import re
import struct
import zlib
from collections.abc import Iterator

RUN = 8  # Answers are compared by their "runs": sequences of this many consecutive tokens, about one line of code.
MAX_SOURCE_LENGTH = 20_000  # Only this many characters of an answer are compared.
TOKEN = re.compile(
    # This group matches comments and docstrings, which are ignored when answers are compared.
    r"""(?P<remark>\#[^\n]*|^[ \t]*(?:\"{3}.*?(?:\"{3}|\Z)|'{3}.*?(?:'{3}|\Z)))"""
    r"""|(?P<text>(?i:[rbfu]{0,2})(?:\"{3}.*?(?:\"{3}|\Z)|'{3}.*?(?:'{3}|\Z)|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?))"""
    r"""|(?P<name>[^\W\d]\w*)|\d[\w.]*|[^\w\s]""",
    re.DOTALL | re.MULTILINE,
)


def runs(source: str, most: int = MAX_SOURCE_LENGTH) -> frozenset[int]:
    """Return a checksum of each sequence of `RUN` consecutive tokens in the first `most` characters."""
    tokens = list(_tokens(source[:most]))
    return frozenset(zlib.crc32(" ".join(tokens[at : at + RUN]).encode()) for at in range(len(tokens) - RUN + 1))


def packed(checksums: frozenset[int]) -> bytes:
    """Return checksums as four bytes each. As integers, they would be most of the objects in a term."""
    return struct.pack(f"<{len(checksums)}I", *sorted(checksums))


def unpacked(data: bytes) -> tuple[int, ...]:
    """Return the checksums that `packed` has encoded."""
    return struct.unpack_from(f"<{len(data) // 4}I", data)


def _tokens(source: str) -> Iterator[str]:
    for found in TOKEN.finditer(source):
        kind, text = found.lastgroup, found.group()
        if kind == "name":
            yield text if keyword.iskeyword(text) else kind
        elif kind != "remark":
            yield kind or text
