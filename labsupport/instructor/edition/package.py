"""Choose the files of a wheel and of a source archive, from a clone or an unpacked source archive."""

from __future__ import annotations

import sys
from pathlib import Path

from labsupport.documents.edition_files import OWN_CHECKS
from labsupport.documents.repacking import PACKED, copy_of, with_unedited_notebooks
from labsupport.instructor.edition import selection, structure, term
from labsupport.lessons import omissions


def for_wheel(root: Path) -> dict[str, bytes]:
    """Return the files in a wheel of the course in `root`, by their names there. pyproject.toml adds a few."""
    files = _of_clone(root) if (root / "solutions").is_dir() else _of_source_archive(root)
    return {name: data for name, data in files.items() if name.startswith(PACKED)}


def for_source_archive(root: Path) -> dict[str, bytes]:
    """Return the files in a source archive, which also has what a later build needs to give the same wheel."""
    files = for_wheel(root)
    for name in [name for name in files if name.startswith("lessons/") and name.endswith(".ipynb")]:
        files[copy_of(name)] = files[name]
    if named := selection.listed(selection.shelf_of(root)):
        files[selection.LIST] = "".join(f"{name}\n" for name in sorted(named) if name in files).encode()
    return files


def _of_clone(root: Path) -> dict[str, bytes]:
    chosen = selection.Selection(root)
    files = chosen.final()
    for line in selection.report(chosen.shelf, files):
        print(line, file=sys.stderr)
    has_edition = any(root.glob(f"*/{OWN_CHECKS}"))
    if has_edition or any(map(term.extra_folder, root.glob("*/term.toml"))):
        print("left out the notebooks of --extra; for those, build in the folder of your edition", file=sys.stderr)
    return files | _record(structure.omissions_of(root / "solutions"))


def _of_source_archive(root: Path) -> dict[str, bytes]:
    chosen = selection.Selection(root)
    return chosen.final(with_unedited_notebooks(chosen.files, root)) | _record(omissions.read(root))


def _record(omitted: omissions.Omissions) -> dict[str, bytes]:
    text = omitted.text()
    return {omissions.FILE: text.encode()} if text else {}
