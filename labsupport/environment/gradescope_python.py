"""Print the path of the Python on which a Gradescope autograder grades. Its ``setup.sh`` runs this with any Python.

There is no fallback to the image's Python. A failed build can be repeated, but Gradescope records a wrong zero at once.
"""

from __future__ import annotations

import sys

from labsupport.environment import interpreter
from labsupport.environment.failures import summary
from labsupport.environment.program_cache import InstallError
from labsupport.errors import SetupError


def main() -> int:
    """Print the path, after a download if necessary, and return the exit status."""
    try:
        print(interpreter.preferred())
    except InstallError as error:
        failure = SetupError(
            f"The autograder needs Python {interpreter.PREFERRED}, which this image lacks, and its download failed.",
            cause=summary(str(error)),
            do=(
                "upload the autograder again. If your learners' Pythons are no newer than the image's, you can instead "
                "change the line `python=...` in setup.sh to `python=python3`"
            ),
        )
        print(failure, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
