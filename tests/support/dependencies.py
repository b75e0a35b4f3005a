"""Follow the installed packages' own metadata, as pip does, to find everything that some requirements bring."""

from __future__ import annotations

from collections.abc import Iterable
from importlib import metadata

from packaging.requirements import Requirement

from labsupport.environment import requirements


def brought_by(wanted: Iterable[str]) -> set[str]:
    """Return the names of the packages that `wanted` need on this machine, including any that are not installed."""
    seen: set[tuple[str, str]] = set()
    pending = list(filter(requirements.applies, wanted))
    while pending:
        line = pending.pop()
        name = requirements.name_of(line)
        for extra in ("", *Requirement(line).extras):
            if (name, extra) not in seen and requirements.installed_version(name):
                pending += [one for one in metadata.requires(name) or () if requirements.applies(one, extra)]
            seen.add((name, extra))
    return {name for name, _ in seen}
