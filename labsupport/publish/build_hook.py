"""Keep an instructor's private files out of a wheel or a source archive. Hatchling loads this file to build one."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import Any


def get_build_hook() -> type:
    """Return the hook's class. Its base class exists only during a build."""
    from hatchling.builders.hooks.plugin.interface import BuildHookInterface  # type: ignore[import-not-found]

    class LeaveOutPrivateFiles(BuildHookInterface):
        def initialize(self, version: str, build_data: dict[str, Any]) -> None:
            if version == "editable":
                return
            sys.path.insert(0, self.root)
            from labsupport.publish import edition, private, shipped

            root = Path(self.root)
            found = private.survey(root)
            patterns = list(map(_pattern, found.withheld))
            patterns += [f"/{folder}/**/.*" for folder in shipped.FOLDERS]  # No edition has hidden files either.
            self.build_config.target_config.setdefault("exclude", []).extend(patterns)
            # `release` has already decided on an edition's files. An artifact overrides the patterns and .gitignore.
            released = edition.unedited_files(root) - shipped.listed()
            build_data["artifacts"].extend(map(_pattern, sorted(released)))
            for line in found.report(found.added, freed=released):
                print(line, file=sys.stderr)

    return LeaveOutPrivateFiles


def _pattern(name: str) -> str:
    """Return the pattern that matches exactly one file or folder, in the syntax of .gitignore."""
    return "/" + re.sub(r"([^\w/])", r"\\\1", name)
