"""Give ``labsupport pack`` the learner's progress, which `labsupport.submissions` cannot import."""

from __future__ import annotations

import argparse

from labsupport.notebook import progress
from labsupport.submissions import pack


def main(arguments: argparse.Namespace) -> int:
    return pack.main(arguments, progress.setbacks)
