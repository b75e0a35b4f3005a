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
            from labsupport.publish import private, shipped

            found = private.survey(Path(self.root))
            patterns = ["/" + re.sub(r"([^\w/])", r"\\\1", name) for name in found.withheld]
            patterns += [f"/{folder}/**/.*" for folder in shipped.FOLDERS]  # No edition has hidden files either.
            self.build_config.target_config.setdefault("exclude", []).extend(patterns)
            for line in found.report(found.added):
                print(line, file=sys.stderr)

    return LeaveOutPrivateFiles
