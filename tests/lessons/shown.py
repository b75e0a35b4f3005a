"""What an executed lesson shows: its checks' verdicts, what is red in it, and whether its text is true.

A notebook's code cells are given as dictionaries with `id` and `outputs`, as both `nbformat` and JupyterLab have them.
"""

from __future__ import annotations

import json
import pathlib
import re
from collections.abc import Sequence

from labsupport.view.cards import VERDICT_MIME
from tests.support.given import ROOT

# Timing or chance can change the results of these predictions, so they are not compared with their polls' keys.
UNCERTAIN = {"00-kill", "02-slow", "03-fastest", "03-gone", "04-race", "04-group", "04-slow", "04-kill"}


def _claims(path: pathlib.Path) -> dict[str, list[str]]:
    """Return the claims in a lesson's file, and add each poll's key as a claim about the cell that calls `saw`."""
    claims = json.loads(path.read_text("utf-8"))
    keys = {}
    for cell in json.loads((ROOT / "solutions" / f"{path.stem}.ipynb").read_text("utf-8"))["cells"]:
        for function, name in re.findall(r'^(predict|saw)\("([^"]+)"', "".join(cell["source"]), re.MULTILINE):
            if function == "predict" and "poll" in cell["metadata"] and name not in UNCERTAIN:
                keys[name] = ", or ".join(cell["metadata"]["poll"]["answer"])
            elif name in keys:
                claims.setdefault(cell["id"], []).append(f"  {keys[name]}  ")  # The spaces delimit a table's column.
    return claims


# For each lesson and cell, the output that the surrounding text promises. Figures that vary between runs are left out.
CLAIMS = {path.stem: _claims(path) for path in pathlib.Path(__file__).with_name("claims").glob("*.json")}


def verdicts(cells: Sequence[dict]) -> dict[str, str]:
    """The outcome that each check cell shows, by the cell's id."""
    found = {}
    for cell in cells:
        shown = [output["data"][VERDICT_MIME] for output in cell["outputs"] if VERDICT_MIME in output.get("data", {})]
        if cell["id"].startswith("check-"):
            found[cell["id"]] = " and ".join(verdict["outcome"] for verdict in shown)
    return found


def complaints(cells: Sequence[dict]) -> list[str]:
    """What a learner would see in red: errors, and text on the error stream."""
    found = []
    for cell in cells:
        for output in cell["outputs"]:
            if output["output_type"] == "error":
                found.append(f"{cell['id']}: {output['ename']}: {output['evalue']}")
            elif output.get("name") == "stderr":
                found += [f"{cell['id']}: {line}" for line in output["text"].splitlines()]
    # In a new environment, a parallel test may be installing another lesson's packages.
    return [line for line in found if not line.endswith("waiting for another command that is installing it")]


UNSOLVED = "solve exercise "  # what a cell says that runs the learner's own answer, where there is none
# The cells of later parts that run it, or something of ours in its place, without `has_passed`.
RUN_ANSWERS = {"10_raft": ["whole", "live", "leader"]}


def contradictions(cells: Sequence[dict], lesson: str, *, solved: bool) -> list[str]:
    """The claims of the lesson's text that its cells did not bear out."""
    found = [f"{cell['id']} has found no answer" for cell in cells if solved and UNSOLVED in text_of(cell)]
    for cell in cells:
        claims = CLAIMS[lesson].get(cell["id"], [])
        shown = text_of(cell)
        if not solved and UNSOLVED in shown:
            continue
        missing = [claim for claim in claims if unpadded(claim) not in unpadded(shown)]
        found += [f"{cell['id']} shows no {claim!r}: {shown}" for claim in missing]
    return found


def unpadded(text: str) -> str:
    """Return the text without a table's padding, which depends on the other rows."""
    return re.sub(" {2,}", "  ", text)


def text_of(cell: dict) -> str:
    """What a cell shows, as text."""
    texts = [output.get("text") or output.get("data", {}).get("text/plain", "") for output in cell["outputs"]]
    return "".join("".join(text) for text in texts)  # a text may be a list of lines
