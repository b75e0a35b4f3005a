"""Tell which files some code may reach through a pattern or a folder's name."""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterator, Sequence

STRING = re.compile(r"""(?P<call>(?:join|Path)\(\s*)?[rf]{0,2}(?P<quote>["'])(?P<text>.*?)(?P=quote)""")
# This stands between two strings that are parts of one path. In the arguments of `join` or `Path`, so does a comma.
JOINT = re.compile(r"\)?\s*(?:/|\.glob\(|\.joinpath\()\s*")
COMPUTED_PART = re.compile(r" *\+[^+,\n]+\+ *")  # This stands between the strings of "n" + str(i) + ".log".
# `rglob` on a folder that is spelled out is `glob` with "**/" in front.
RGLOB = re.compile(r"""((?:["']\)|Path\(\))\.)rglob(\(\s*[rf]{0,2}["'])""")
SHELL_ARGUMENTS = re.compile(r"^[ \t]*[!%]\S*(.*)", re.MULTILINE)
PLACEHOLDER = re.compile(r"\{[^{}]*\}|%\d*[sd]")
COMPUTED_FOLDER = re.compile(r"^\{[^{}]*\}/")
WILDCARD = re.compile(r"[*?]|\[[^\]]*\]")
MIN_FIXED = 3  # A pattern that begins with a wildcard part needs this many fixed characters, as in "*.py".
ENTERS_SUBFOLDERS = re.compile(r"\b(?:walk|rglob|copytree)\(")


class Patterns:
    """The strings of some code, read as paths. A path may be joined from several, and a placeholder is like `*`."""

    def __init__(self, code: str) -> None:
        code = RGLOB.sub(r"\1glob\2**/", code)
        self._paths = {parts for text in _strings(code) if (parts := _parts(text))}
        self._enters_subfolders = bool(ENTERS_SUBFOLDERS.search(code))

    def match(self, name: str) -> bool:
        """Return whether the code has a path or a pattern for the file itself."""
        return self._spell(name.split("/"))

    def reach(self, name: str) -> bool:
        """Return whether the code has a path or a pattern for the file, or for its folder."""
        parts = name.split("/")
        shortest = 1 if self._enters_subfolders else max(1, len(parts) - 1)
        return any(self._spell(parts[:length]) for length in range(shortest, len(parts) + 1))

    def _spell(self, parts: Sequence[str]) -> bool:
        ends = {0}
        for start in range(len(parts)):
            for path in self._paths if start in ends else ():
                # A lone "*" continues a path, but says too little to begin one.
                if start or _is_specific(path):
                    ends.update(_ends(path, parts, start))
        return len(parts) in ends


def _strings(code: str) -> list[str]:
    """Return the code's strings and shell arguments. Strings that it visibly joins to a path count as one."""
    strings: list[str] = []
    inner: list[str] = []  # An f-string's placeholders may have strings of their own.
    end = 0
    is_in_join = False
    for found in STRING.finditer(code):
        gap = code[end : found.start()]
        if strings and (JOINT.fullmatch(gap) or (is_in_join and gap.strip() == ",")):
            strings[-1] += f"/{found['text']}"
            is_in_join &= gap.strip() == ","
        elif strings and COMPUTED_PART.fullmatch(gap):
            strings += [found["text"], strings[-1] + "{}" + found["text"]]  # The computed part may be a slash.
        else:
            strings.append(found["text"])
            is_in_join = bool(found["call"])
        inner += _strings(found["text"])
        end = found.end()
    return strings + inner + " ".join(SHELL_ARGUMENTS.findall(code)).split()


def _parts(text: str) -> tuple[str, ...]:
    pattern = PLACEHOLDER.sub("*", COMPUTED_FOLDER.sub("", text))
    parts = tuple(part for part in pattern.split("/") if part not in ("", "."))
    # A string such as f"{seconds}s" is hardly a path, and would match many.
    is_message = parts and pattern != text and "*" not in text and not _is_specific(parts)
    return () if is_message else parts


def _is_specific(path: Sequence[str]) -> bool:
    fixed = re.findall(r"[\w.-]", WILDCARD.sub("", "".join(path)))
    return len(fixed) >= MIN_FIXED or not WILDCARD.search(path[0])


def _ends(path: Sequence[str], parts: Sequence[str], start: int) -> Iterator[int]:
    """Yield each index up to which `path` matches the `parts` from `start` on."""
    if not path:
        yield start
    elif path[0] == "**":
        for index in range(start, len(parts) + 1):
            yield from _ends(path[1:], parts, index)
    elif start < len(parts) and fnmatch.fnmatchcase(parts[start], path[0]):
        yield from _ends(path[1:], parts, start + 1)
