"""Choose the files of a wheel and of a source archive, from a clone, an edition or an unpacked source archive."""

from __future__ import annotations

import sys
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.lessons import omissions
from labsupport.publish import edition, pages, selection, shipped, structure, term, versions
from labsupport.publish.conversion import UNEDITED
from labsupport.publish.references import OWN_CHECKS

PACKED = ("labsupport/", "lessons/", "docs/", "README.md")


def for_wheel(root: Path) -> dict[str, bytes]:
    """Return the files in a wheel of the course in `root`, by their names there. pyproject.toml adds a few."""
    if (root / "solutions").is_dir():
        files = _of_clone(root)
    elif edition.read_manifest(root):
        files = _of_edition(root)
    else:
        files = _of_source_archive(root)
    return {name: data for name, data in files.items() if name.startswith(PACKED)}


def for_source_archive(root: Path) -> dict[str, bytes]:
    """Return the files in a source archive, which also has what a later build needs to give the same wheel."""
    files = for_wheel(root)
    if edition.MANIFEST not in files:
        for name in [name for name in files if name.startswith("lessons/") and name.endswith(".ipynb")]:
            files[_copy_of(name)] = files[name]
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
    return chosen.final(_with_unedited_notebooks(chosen.files, root)) | _record(omissions.read(root))


def _record(omitted: omissions.Omissions) -> dict[str, bytes]:
    text = omitted.text()
    return {omissions.FILE: text.encode()} if text else {}


def _of_edition(root: Path) -> dict[str, bytes]:
    """Return the files that ``release`` has chosen for the edition in `root`."""
    manifest = edition.read_manifest(root)
    present = [name for name in (*manifest, edition.MANIFEST) if (root / name).is_file()]
    files = _with_unedited_notebooks({name: pages.public(name, (root / name).read_bytes()) for name in present}, root)
    for name in sorted(manifest.keys() & files.keys()):
        if name in shipped.listed() and not name.startswith("lessons/"):
            continue
        # Git may have changed the line endings of an edition that was pushed.
        unix = files[name].replace(b"\r\n", b"\n")
        digests = map(versions.digest, (files[name], unix, unix.replace(b"\n", b"\r\n")))
        if name.startswith(PACKED) and manifest[name] not in digests:
            raise LearnerError(
                f"{root / name} has been edited since `release` wrote it, so nothing was built.",
                cause="it may now hold somebody's answers",
                do="build from a freshly unpacked copy of the edition",
            )
    return files


def _with_unedited_notebooks(files: dict[str, bytes], root: Path) -> dict[str, bytes]:
    """Replace the notebooks, which may have answers, with the copies that an edition or a source archive has."""
    copies = {name: root / _copy_of(name) for name in files if name.endswith(".ipynb")}
    return files | {name: path.read_bytes() for name, path in copies.items() if path.is_file()}


def _copy_of(notebook: str) -> str:
    return f"{UNEDITED}/{notebook.removeprefix('lessons/').removesuffix('.ipynb')}.json"
