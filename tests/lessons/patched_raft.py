"""Derive a wrong answer to lesson 17 from one of the complete right answers."""

import linecache
import pathlib

RIGHT_ANSWERS = pathlib.Path(__file__).resolve().parents[1] / "exercises" / "17" / "right"


def patched(name, *replacements):
    """Return the `RaftNode` of a stored right answer, after replacing each `(old, new)` pair in its source."""
    source = (RIGHT_ANSWERS / f"{name}.py").read_text("utf-8")
    for old, new in replacements:
        assert source.count(old) == 1, f"{name}.py must contain {old!r} exactly once"
        source = source.replace(old, new)
    namespace = {"__name__": "patched_raft"}
    linecache.cache[f"{name}.py"] = (len(source), None, source.splitlines(True), f"{name}.py")
    exec(compile(source, f"{name}.py", "exec"), namespace)
    return namespace["RaftNode"]
