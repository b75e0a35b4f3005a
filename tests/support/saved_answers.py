"""Tell the developers' GitHub workflow whether lessons/ has a saved answer, and so belongs to a learner.

A wrong "yes" would skip the suite. So a notebook that the course has recorded as its own never counts, even if a
developer has changed its starter code without running `release`, or has broken the code that finds answers.
"""

from __future__ import annotations

import os

from labsupport import locations
from labsupport.documents import conversion, versions
from labsupport.lessons import catalogue
from labsupport.notebook_tests import answers


def answered_notebooks() -> list[str]:
    """Return the names of the lessons' notebooks that differ from every recorded version, and have an answer."""
    recorded = versions.released()
    found = []
    for lesson in catalogue.assignable():
        name = f"lessons/{lesson.notebook}.ipynb"
        path = locations.COURSE / name
        if not path.is_file() or versions.digest(path.read_bytes()) in recorded.get(name, {}):
            continue
        # This raises an error for a damaged solved notebook, which `is_started` would take for a learner's work.
        if conversion.unedited(lesson) and answers.is_started(locations.COURSE / "lessons", lesson):
            found.append(name)
    return found


def main() -> None:
    """Set the step's output `found` if there is an answer, and give the reason on the run's summary page."""
    if names := answered_notebooks():
        print(
            f"::warning title=The course's own tests were skipped::There are saved answers in {', '.join(names)}. "
            "The workflow Autograding Tests checks them. If you develop the course, remove them with `release`."
        )
        with open(os.environ["GITHUB_OUTPUT"], "a", encoding="utf-8") as outputs:
            outputs.write("found=true\n")


if __name__ == "__main__":
    main()
