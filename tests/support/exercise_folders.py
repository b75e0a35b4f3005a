"""Find an exercise's folder, tests/exercises/NN.M, and read what is expected of its stored answers.

| In the folder | Contents |
|---|---|
| right/ | Answers that pass. A project's folder, tests/exercises/NN, has those that pass all its milestones. |
| wrong/ | Answers that fail, named after their misconceptions (see judging.py) |
| production/ | Answers that earn their points, but fail a production case |
| steps/ | The exercise cell after each stage but the last (see climbing.py) |
| base/ | Code from which several answers derive with `edited_answer`, and which is not judged itself |
| expected.toml | The tables below, which name an answer by its file name without ".py" |

`[default]` lists the `right` and the `wrong` answers that the two tiers, and so continuous integration, judge. Each
exercise has a right one and at least three wrong ones. Every other misconception has one too if its check rejects it
in about a second. The remaining answers are long tests.

`[requirements]` maps the number of each requirement to a wrong answer whose verdict cites it.

`[credit]` belongs to an exercise with stages. It names wrong answers: the `central` mistake, any that are
`also_central` and, on real servers, those that lack only some `hardening`.

`[proof]` belongs to an exercise on real servers. For one default wrong `answer`, it states the `events` that the record
must show, and its `opening` event (see tests/checks/proofs.py).
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from labsupport.environment import toml_reader

FOLDERS = Path(__file__).resolve().parents[1] / "exercises"
KINDS = ("right", "wrong", "production", "steps", "base")
EXPECTED = "expected.toml"


def answer_path(kind: str, name: str) -> Path:
    """Return the file of a stored answer of one of the `KINDS`. Its `name` has the form "NN.M/auto_ack"."""
    folder, _, stem = name.partition("/")
    return FOLDERS / folder / kind / f"{stem}.py"


def folder_name(answer: Path) -> str:
    """Return the ID of the exercise, or the number of the project, in whose folder a stored answer lies."""
    return answer.parents[1].name


def expected(folder: str) -> dict[str, Any]:
    """Return the tables of a folder's expected.toml."""
    path = FOLDERS / folder / EXPECTED
    try:
        return toml_reader.loads(path.read_text("utf-8"))
    except ValueError as error:
        raise ValueError(f"{path} is not valid TOML: {error}") from None


def expected_by_folder() -> dict[str, dict[str, Any]]:
    """Return the tables of every expected.toml, by the name of its folder."""
    return {path.parent.name: expected(path.parent.name) for path in sorted(FOLDERS.glob(f"*/{EXPECTED}"))}
