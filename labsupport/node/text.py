"""Prepare text for error messages and diagrams."""

import re

MASK = "***"
MAX_QUOTED_CHARS = 300
RAW_REPLIES = " that returns bytes>"  # This ends the text of a Redis client without `decode_responses`.
# The second alternative matches the part of a URL that `urlsplit` calls `netloc`.
_PASSWORD_IN_URL = re.compile(r"(://[^\s:/@]{0,100}:|:(?=[^\s:/@]{1,200}@[\w.-]{1,200}:\d))[^\s/@]{1,200}@")


def cut(text: str, most: int) -> str:
    """Truncate `text` to at most `most` characters, ending it with "..." if it is too long."""
    return text if len(text) <= most else text[: most - 3] + "..."


def printable(line: str) -> str:
    """Expand the tabs of a line, and replace its other control characters with their escape sequences."""
    line = line.expandtabs(4)
    if line.isprintable():
        return line
    return "".join(letter if letter.isprintable() else ascii(letter)[1:-1] for letter in line)


def masked(text: str) -> str:
    """Hide the password of each URL in `text`."""
    return _PASSWORD_IN_URL.sub(rf"\1{MASK}@", text) if "@" in text else text


def quotable(error: str) -> str:
    """Return an exception's text as one short line."""
    return cut(" ".join(error.split()), MAX_QUOTED_CHARS)


def is_stated(error: str, text: str) -> bool:
    """Return whether `text` explains a slip with all that a learner needs from an exception."""
    if (undefined := re.match(r"NameError: name '(\w+)'", error)) and f"`{undefined[1]}` is not defined" in text:
        return True
    return f"`{quotable(error)}`." in text and ("What to do:" not in error or len(error) <= MAX_QUOTED_CHARS)
