"""Let the commands print to a terminal whose encoding lacks some of their characters, or to a closed pipe."""

from __future__ import annotations

import codecs
import io
import os
import select
import sys

ERROR_HANDLER = "labsupport-plain"
# The symbols that appear in tables get a single character, so that the columns stay aligned.
PLAIN = {
    "✓": "+",
    "✗": "x",
    "◐": "~",
    "○": "o",
    "·": "-",
    "–": "-",
    "—": "-",
    "×": "x",
    "‘": "'",
    "’": "'",
    "“": '"',
    "”": '"',
    "\xa0": " ",
    "→": "->",
    "←": "<-",
    "…": "...",
}


def tolerate_any_encoding() -> None:
    """Make the standard streams replace a character that they cannot encode by a plain one or an escape sequence."""
    codecs.register_error(ERROR_HANDLER, _replace)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=ERROR_HANDLER)


def discard_unread_output() -> bool:
    """Return whether the reader of standard output has exited, as `head` does. If so, discard all further output."""
    poll = select.poll()
    poll.register(1, select.POLLOUT)
    if not any(events & (select.POLLERR | select.POLLHUP) for _, events in poll.poll(0)):
        return False
    with open(os.devnull, "wb") as nowhere:
        os.dup2(nowhere.fileno(), 1)
    return True


def _replace(error: UnicodeError) -> tuple[str, int]:
    if not isinstance(error, UnicodeEncodeError):
        raise error
    plain = "".join(PLAIN.get(character, character) for character in error.object[error.start : error.end])
    return plain.encode("ascii", "backslashreplace").decode(), error.end
