"""Read a Markdown page without the passages that are not for learners."""

from __future__ import annotations

import re

from labsupport.errors import LearnerError

# A passage that is never closed reaches to the end of its page. A marker in backticks is only quoted.
NOT_FOR_LEARNERS = re.compile(
    r"(?<!`)<!--\s*not for learners\s*-->.*?(?:(?<!`)<!--\s*for all\s*-->[ \t]*\r?\n?|\Z)", re.DOTALL | re.IGNORECASE
)


def is_page(name: str) -> bool:
    """Return whether a file is a Markdown page."""
    return name.lower().endswith((".md", ".markdown"))


def public(name: str, data: bytes) -> bytes:
    """Return a page without its passages for instructors, and any other file as it is.

    Raises:
        LearnerError: The page is not UTF-8, so its passages cannot be found.
    """
    if not is_page(name):
        return data
    try:
        return NOT_FOR_LEARNERS.sub("", data.decode()).encode()
    except UnicodeDecodeError:
        raise LearnerError(
            f"The page {name} cannot be read, so nothing was handed out.",
            cause="an editor has saved it in another encoding",
            do="save it as UTF-8",
        ) from None
