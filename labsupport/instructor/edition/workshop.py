"""Reduce a learners' edition to a workshop: the tour, any questions of the instructor's, and the files they need."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Mapping, Sequence
from urllib.parse import quote

from labsupport.checks.exercise import Lesson
from labsupport.documents.directions import work
from labsupport.lessons import catalogue, route

PAGES_OF_THE_FULL_COURSE = re.compile(
    r"lessons/(CONCEPTS\.md|examples/(?!shop/|README\.md).*)"
    r"|docs/(terms|example-checks)/.*"
    r"|docs/(teaching|first-week|grading|formats|hosting|writing-an-exercise|contributing|architecture)\.md"
)
EXAMPLES = "lessons/examples/README.md"
KEPT_IF_NAMED = ("lessons/images/", "lessons/idl/")
LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#]+)[^)]*\)")
README = """\
# Building distributed systems in Python: a workshop

Seven Jupyter notebooks start real brokers and stores on your machine. In each, you run a program, break it, and solve
one small task. You need to know Python, but not distributed systems. Run these commands in this folder:

```
python3 -m labsupport fetch        # beforehand: installs the packages, NATS, Redis and RabbitMQ
python3 -m labsupport lab          # opens the first notebook, or the one at which you stopped
python3 -m labsupport pytest       # checks your saved answers again, with testbook
python3 -m labsupport pack {work:7} # writes the zip file that you hand in
```

You need Linux, macOS or WSL 2 with Python 3.9 or later. A Mac also needs [Homebrew](https://brew.sh),
which supports Apple silicon from macOS 15 on. On an older Mac, [prepare](docs/install.md) a day ahead.
If a command fails, see [Installing and troubleshooting](docs/install.md).

{stops}

The optional [primer](lessons/primer.ipynb) explains threads, generators, callbacks and `asyncio`.

The code is licensed under the Apache License 2.0, and the text under CC BY 4.0. See [LICENSE](LICENSE).
"""


def trimmed(
    edition: Mapping[str, bytes],
    quizzes: Sequence[Lesson],
    kept: Collection[str],
    term: Sequence[route.Assignment] = (),
) -> dict[str, bytes]:
    """Return the files of the workshop, with a README of its own and no link to a file that was left out."""
    files = {
        name: data for name, data in edition.items() if name in kept or not PAGES_OF_THE_FULL_COURSE.fullmatch(name)
    }
    stops = [f"{number}. [{one.title}](lessons/{one.notebook}.ipynb)" for number, one in enumerate(catalogue.TOUR, 1)]
    if quizzes:
        links = ", ".join(f"[{one.number} · {one.title}](lessons/{one.notebook}.ipynb)" for one in quizzes)
        stops.append(f"\nThen answer your instructor's questions: {links}.")
    stops += [f"\n{one.name} is due {one.due}." for one in term if one.due]
    files["README.md"] = README.format(stops="\n".join(stops), work=work(quizzes)).encode()
    if EXAMPLES in files and len(files) < len(edition):  # Only its last section is about a program that remains.
        files[EXAMPLES] = b"".join(files[EXAMPLES].rpartition(b"# The shop\n")[1:])
    text = b"".join(data for name, data in files.items() if name.startswith(("lessons/", "docs/")))
    for name in [name for name in files if name.startswith(KEPT_IF_NAMED) and name not in kept]:
        file = posixpath.basename(name)
        if not any(spelling.encode() in text for spelling in (file, file.replace(" ", "%20"), quote(file))):
            del files[name]
    left_out = _with_folders(edition) - _with_folders(files)
    return {name: _without_links(name, data, left_out) for name, data in files.items()}


def _with_folders(names: Collection[str]) -> set[str]:
    return {*names, *map(posixpath.dirname, names)}


def _without_links(name: str, data: bytes, left_out: Collection[str]) -> bytes:
    def replacement(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join(posixpath.dirname(name), link[2]))
        return link[1] if target in left_out else link[0]

    if not name.endswith((".md", ".ipynb")):
        return data
    return LINK.sub(replacement, data.decode(errors="surrogateescape")).encode(errors="surrogateescape")
