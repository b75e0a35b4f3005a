"""Choose the files of a wheel or a source archive that is built from a learners' edition."""

from __future__ import annotations

from pathlib import Path

from labsupport.documents import edition_files, pages, shipped, versions
from labsupport.documents.conversion import UNEDITED
from labsupport.errors import LearnerError

PACKED = ("labsupport/", "lessons/", "docs/", "README.md")


def of_edition(root: Path) -> dict[str, bytes]:
    """Return the files that ``release`` has chosen for the edition in `root`."""
    manifest = edition_files.read_manifest(root)
    present = [name for name in (*manifest, edition_files.MANIFEST) if (root / name).is_file()]
    files = with_unedited_notebooks({name: pages.public(name, (root / name).read_bytes()) for name in present}, root)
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
    return {name: data for name, data in files.items() if name.startswith(PACKED)}


def with_unedited_notebooks(files: dict[str, bytes], root: Path) -> dict[str, bytes]:
    """Replace the notebooks, which may have answers, with the copies that an edition or a source archive has."""
    copies = {name: root / copy_of(name) for name in files if name.endswith(".ipynb")}
    return files | {name: path.read_bytes() for name, path in copies.items() if path.is_file()}


def copy_of(notebook: str) -> str:
    return f"{UNEDITED}/{notebook.removeprefix('lessons/').removesuffix('.ipynb')}.json"
