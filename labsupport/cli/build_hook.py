"""Put the files that learners get into a wheel or a source archive. Hatchling loads this file to build one."""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path
from typing import Any

README_IN_WHEEL = "labsupport/course_files/README.md"


def get_build_hook() -> type:
    """Return the hook's class. Its base class exists only during a build."""
    from hatchling.builders.hooks.plugin.interface import BuildHookInterface  # type: ignore[import-not-found]

    class AddSelectedFiles(BuildHookInterface):
        def initialize(self, version: str, build_data: dict[str, Any]) -> None:
            if version == "editable":
                return
            sys.path.insert(0, self.root)
            from labsupport.errors import LabError

            root = Path(self.root)
            is_wheel = self.target_name == "wheel"
            try:
                files = _files(root, is_wheel)
            except LabError as error:
                sys.exit(str(error))
            self._staging = tempfile.TemporaryDirectory()  # It is removed when the build's process ends.
            for name, data in files.items():
                if str(root / name) in self.build_config.force_include:
                    continue  # pyproject.toml gives this file another place.
                path = Path(self._staging.name, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(data)
                path.chmod(0o755 if data.startswith(b"#!") else 0o644)
                build_data["force_include"][str(path)] = README_IN_WHEEL if is_wheel and name == "README.md" else name

    return AddSelectedFiles


def _files(root: Path, is_wheel: bool) -> dict[str, bytes]:
    from labsupport.documents import edition_files, repacking

    if edition_files.read_manifest(root) and not (root / "solutions").is_dir():
        return repacking.of_edition(root)
    from labsupport.instructor.edition import package  # An edition has none of the instructor's tools.

    return package.for_wheel(root) if is_wheel else package.for_source_archive(root)
