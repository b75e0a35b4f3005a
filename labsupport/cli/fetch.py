"""Implement ``fetch`` for this copy of the course. A workshop's edition needs only the servers of the tour."""

from __future__ import annotations

import argparse

from labsupport.environment.programs import SystemPackage
from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch


def packages() -> list[SystemPackage]:
    """Return the programs that this copy needs from apt-get or brew."""
    return prefetch.packages(catalogue.TOUR_NAME) if catalogue.is_workshop() else prefetch.packages()


def main(arguments: argparse.Namespace) -> int:
    """Install what the notebooks need. Return 1 if a program could not be installed, and otherwise 0."""
    if not catalogue.is_workshop():
        return prefetch.main(arguments)
    prefetch.reconsider_sources()
    if prefetch.bring(catalogue.TOUR_NAME, retry=True):
        return 1
    print("Everything that this edition needs is installed.")
    return 0
