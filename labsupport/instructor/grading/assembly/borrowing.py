"""Notice an answer to lesson 10 or 17 that imports or copies the Raft which the course itself contains.

The result only asks the instructor for a review. It is found with regular expressions, because submitted code is never
parsed outside the sandbox, and it does not resist deliberate disguise.
"""

from __future__ import annotations

import functools
import inspect
import re

from labsupport import imports
from labsupport.submissions import checksums
from labsupport.submissions.assemble import Assembled

PART_OF = {
    "10.1": "Elections",
    "10.2": "Replication",
    "10.3": "Persistence",
    "10.4": "Snapshots",
    "10.5": "Clients",
}
WHOLE = ("Raft", "SuppliedRaft", "Hasty", "your_raft")
# An answer is a copy if it contains this share of the supplied code's token sequences. A part of lesson 10 is so short
# that independent answers resemble it, so only a copy that has even its type annotations reaches the limit.
COPIED_PART = 0.9
COPIED_SERVER = 0.5
_MODULE = r"(?:l10_raft|supplied_raft|labsupport\.raft)\b"


def borrowed(answer: Assembled) -> str:
    """Return how an answer borrows the course's Raft, or "" if it does not."""
    if answer.exercise not in PART_OF and not answer.exercise.startswith("17."):
        return ""
    attempts = [(answer.parts, answer.files), *((other.parts, other.files) for other in answer.alternatives)]
    sources = ("\n".join([*(part.source for part in parts), *files.values()]) for parts, files in attempts)
    return next(filter(None, (_borrowed(source, PART_OF.get(answer.exercise, "")) for source in sources)), "")


@functools.lru_cache(maxsize=32)  # The milestones of a project share their source.
def _borrowed(source: str, part: str) -> str:
    if name := _used_class(source, part):
        return f"the answer uses {name} from the course's own Raft, which already solves this exercise"
    supplied = _supplied_runs(part)
    share = len(supplied & checksums.runs(source, most=len(source))) / len(supplied)
    if share >= (COPIED_PART if part else COPIED_SERVER):
        return f"the answer contains {share:.0%} of the code that solves it in labsupport/lessons/l10_raft/raft.py"
    return ""


def _used_class(source: str, part: str) -> str:
    """Return the name of a supplied class that solves the exercise and on which the source builds, or ""."""
    code = checksums.TOKEN.sub(lambda token: "" if token.lastgroup in ("remark", "text") else token[0], source)
    solving = {*WHOLE, *([part] if part else ["Server", *PART_OF.values()])}
    solving |= {f"Without{other}" for other in PART_OF.values() if other != part}
    names: dict[str, str] = {}
    for one in imports.anywhere(code):
        if re.search(_MODULE, one.module):
            names |= {name: name for name in solving if "*" in one.names}
            names |= {local: name for local, name in one.names.items() if name in solving}
    rest = imports.STATEMENT.sub("", code)
    # The lessons import `Raft` for their experiments, so neither an import nor `World(Raft)` is a use.
    bases = set(re.findall(r"\w+", " ".join(re.findall(r"\bclass \w+\(([^()]{0,500})\)", rest))))
    uses = {"".join(found) for found in re.findall(r"= ?\(?(\w+)|\b(\w+)[.(]", rest)} | {part, "RaftNode"}
    defined = re.findall(r"\bclass (\w+)\b(?!\(\1\b)", rest)
    used = {names[local] for local in (bases | uses).difference(defined) if local in names}
    if re.search(_MODULE, source):
        used |= solving.intersection(re.findall(r"\.(\w+)", rest))
    return min(used, default="")


@functools.cache
def _supplied_runs(part: str) -> frozenset[int]:
    from labsupport.lessons.l10_raft import raft  # Only lessons 10 and 17 pay for this import.

    names = [part] if part else ["Server", *PART_OF.values()]
    return frozenset().union(*(checksums.runs(inspect.getsource(getattr(raft, name))) for name in names))
