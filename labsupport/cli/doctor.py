"""Run the ``doctor`` command: the report that a notebook gets, and what the grader's sandbox enforces here."""

from __future__ import annotations

import argparse

from labsupport import locations
from labsupport.notebook import doctor

ISOLATED = "Namespaces hide your files, processes and network from submitted code."


def main(arguments: argparse.Namespace) -> int:
    """Print the report, and return the exit status. A learner needs no sandbox, so its limits are no failure."""
    if not locations.has_instructors_tools():
        return doctor.main(arguments)
    try:
        from labsupport.instructor.grading.sandbox import sandbox, users

        weaknesses = sandbox.weaknesses()
        warnings = [f"Warning: {warning}" for warning in users.root_warnings(isolated=not weaknesses)]
        enforced = " ".join([*(weaknesses or [ISOLATED]), *warnings])
    except Exception as error:  # A broken environment can raise anything, and the report explains it.
        enforced = f"not tested, because of {error!r}"
    return doctor.main(arguments, sandbox=enforced)
