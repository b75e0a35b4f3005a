"""Record the code that earlier releases gave out, so that the similarity search does not take it for copying.

Run ``python -m tests.releases.fingerprints`` after adding a release's notebooks to this folder.
"""

from __future__ import annotations

import collections
import json

from labsupport.documents import conversion
from labsupport.instructor.grading.assembly import similarity
from labsupport.slicing import Position, Program
from labsupport.statements import used
from labsupport.submissions import checksums
from labsupport.submissions.notebooks import read
from tests.releases.stored import all_notebooks


def released_runs() -> dict[str, list[int]]:
    """Return the fingerprints of each exercise's stub, solution and given helpers in all released notebooks."""
    found = collections.defaultdict(set)
    for path in all_notebooks():
        cells, _ = read(path.read_bytes())
        program = Program([cell.source for cell in cells])
        for index, cell in enumerate(cells):
            if "exercise" in cell.tags:
                exercise = cell.id.removeprefix("x-").replace("-", ".")
                helpers = [source for _, source in program.slice(used(cell.source), Position(index + 1))]
                stub = conversion.without_solution(cell.source, cell.id)
                found[exercise].update(*map(checksums.runs, [*helpers, stub, cell.source]))
    return {exercise: sorted(runs) for exercise, runs in found.items()}


if __name__ == "__main__":
    lines = [f'  "{exercise}": {json.dumps(runs)}' for exercise, runs in released_runs().items()]
    similarity.RELEASED_RUNS.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")
