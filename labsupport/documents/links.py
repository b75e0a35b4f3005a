"""Find the links in Markdown or HTML."""

from __future__ import annotations

import html
import re
from urllib.parse import unquote

# This finds a link's target in angle brackets, or up to its title or its closing parenthesis.
INLINE_LINK = r"""\]\(\s*(?:<([^<>\n]+)>|((?:[^()\n]|\([^()\n]*\))+?)(?=\s*\)|\s+["'=]))"""
REFERENCE_LINK = r"^ {0,3}\[[^\]\n]+\]:[ \t]*(?:<([^<>\n]+)>|(\S+))"
ATTRIBUTE = r"""\b(?:src|href) *= *(?:"([^"\n\\]+)|'([^'\n\\]+)|([^\s"'<>\\]+)(?=[^<>\n]*>))"""
LINK = re.compile(f"{INLINE_LINK}|{REFERENCE_LINK}|{ATTRIBUTE}", re.MULTILINE | re.IGNORECASE)
# A link is not shown as one in a block of code, in a span of code or in a comment.
SHOWS_NO_LINK = re.compile(r"^[ \t]*(`{3,}|~{3,})[^`\n]*\n.*?^[ \t]*\1|`[^`\n]+`|<!--.*?-->", re.MULTILINE | re.DOTALL)


def linked(text: str) -> list[str]:
    """Return the paths to which Markdown or HTML links, as the file system spells them."""
    paths = []
    for groups in LINK.findall(SHOWS_NO_LINK.sub("", text)):
        target = html.unescape("".join(groups))
        paths.append(unquote(re.split("[#?]", target)[0]).removeprefix("./"))
    return paths
