"""Build a learner's clone that is many commits behind its course, for measuring `update`."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path

from tests.workspace.clones import git, with_solutions, write

INSTRUCTOR = "instructor@example.invalid"
NOTE = "My own words"


def clone_behind(root: Path, lessons: Mapping[str, bytes], commits: int, author: str = INSTRUCTOR) -> Path:
    """Return a clone with a note in each lesson. Its origin has `commits` more, each of which rewords one lesson."""
    git(root, "init", "--bare", "--initial-branch=main", "origin")
    _import(root / "origin", _commit(with_solutions(lessons), author))
    git(root, "clone", "origin", "work")
    write(root / "work", {name: with_text(data, -1, NOTE) for name, data in lessons.items()})
    stream = [b"reset refs/heads/main\nfrom refs/heads/main^0\n"]
    for number in range(commits):
        name = list(lessons)[number % len(lessons)]
        stream.append(_commit(with_solutions({name: with_text(lessons[name], 0, f"Revision {number}")}), author))
    _import(root / "origin", b"".join(stream))
    git(root / "origin", "repack", "-adf")  # A Git server stores versions as differences, and an import does not.
    return root / "work"


def with_text(notebook: bytes, index: int, text: str) -> bytes:
    """Return a notebook in which one cell has another source."""
    content = json.loads(notebook)
    content["cells"][index]["source"] = [text]
    return json.dumps(content, indent=1).encode()


def _commit(files: Mapping[str, bytes], author: str) -> bytes:
    header = f"commit refs/heads/main\ncommitter Author <{author}> 1 +0000\ndata 0\n".encode()
    changes = [f"M 100644 inline {name}\ndata {len(data)}\n".encode() + data + b"\n" for name, data in files.items()]
    return header + b"".join(changes)


def _import(repository: Path, stream: bytes) -> None:
    subprocess.run(["git", "fast-import", "--quiet"], cwd=repository, input=stream, check=True)
