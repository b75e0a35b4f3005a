"""Assemble the browser's Python: Pyodide from its npm package, and the pure-Python packages that the kernel needs.

Pyodide's npm package has the interpreter but no packages, which it would load from a CDN. The packages in
`packages.txt` are therefore installed from PyPI, packed as wheels beside the interpreter, and listed in a new lock.
"""

from __future__ import annotations

import email
import hashlib
import importlib.metadata
import json
import re
import shutil
import tarfile
import tempfile
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from labsupport.documents.edition_files import ZIP_EPOCH
from labsupport.environment import downloads, packages
from labsupport.errors import SetupError
from labsupport.instructor import npm

# This must be the version of Pyodide for which the kernel in kernel.txt was built.
VERSION = "314.0.6"
SHA256 = "d78ac549b28a2a58600cd06f44e017024151775f8c6b2d73fab1475400d38ea2"
LOCK_FILE = "pyodide-lock.json"
INTERPRETER_FILES = ("pyodide.js", "pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip", LOCK_FILE)
PACKAGES = Path(__file__).with_name("packages.txt")
LOADER = Path(__file__).with_name("python_loader.js")
TARGET = ("--python-version", "3.14", "--python-platform", "wasm32-pyodide2024")
# Python compiles a module in a zip file twice: once to find its file name, and once to run it. Pyodide's standard
# library is such a file. Python runs this module first, so the second step reuses the result of the first.
SITE_CUSTOMIZE = """import functools
import zipimport

zipimport._compile_source = functools.lru_cache(maxsize=1)(zipimport._compile_source)
"""


def write(folder: Path, cache: Path) -> None:
    """Create `folder` with the interpreter and one wheel per package.

    Raises:
        SetupError: A download failed or was corrupt.
    """
    folder.mkdir(parents=True)
    with _npm_package(cache) as archive:
        for name in INTERPRETER_FILES:
            member = archive.extractfile(f"package/{name}")
            assert member is not None
            (folder / name).write_bytes(member.read())
    # JupyterLite looks for this name, so the loader takes it.
    (folder / "pyodide.mjs").rename(folder / "pyodide.original.mjs")
    shutil.copyfile(LOADER, folder / "pyodide.mjs")
    with zipfile.ZipFile(folder / "python_stdlib.zip", "a") as library:
        library.writestr(zipfile.ZipInfo("sitecustomize.py", ZIP_EPOCH), SITE_CUSTOMIZE)
    for distribution in importlib.metadata.distributions(path=[str(installed(PACKAGES, cache, TARGET))]):
        # Scripts contain the path of the builder's Python, and the browser has no use for them or for notebook assets.
        names = [file for file in distribution.files or () if file.parts[0] not in ("bin", "share", "etc", "..")]
        files = {str(file): file.read_binary() for file in names if file.name != "RECORD"}
        write_wheel(folder, distribution.name, distribution.version, files)


def write_wheel(folder: Path, name: str, version: str, files: Mapping[str, bytes]) -> None:
    """Write a reproducible wheel. `files` must include the metadata, except for the list of files."""
    stem = f"{_normalized(name).replace('-', '_')}-{version}"
    metadata = next(path for path in files if re.fullmatch(r"[^/]+\.dist-info/METADATA", path))
    record = "".join(f"{path},,\n" for path in sorted(files)).encode()
    with zipfile.ZipFile(folder / f"{stem}-py3-none-any.whl", "w") as wheel:
        for path, data in sorted({**files, metadata.replace("METADATA", "RECORD"): record}.items()):
            wheel.writestr(zipfile.ZipInfo(path, ZIP_EPOCH), data, zipfile.ZIP_DEFLATED)


def write_lock(folder: Path) -> None:
    """Replace Pyodide's lock file with one that lists exactly the wheels in `folder`.

    The package `labsupport` depends on all others, so that loading it loads everything concurrently.
    """
    entries: dict[str, dict[str, object]] = {}
    for path in sorted(folder.glob("*.whl")):
        with zipfile.ZipFile(path) as wheel:
            [member] = [name for name in wheel.namelist() if re.fullmatch(r"[^/]+\.dist-info/METADATA", name)]
            metadata = email.message_from_bytes(wheel.read(member))
        name = _normalized(metadata["Name"])
        entries[name] = {
            "name": name,
            "version": metadata["Version"],
            "file_name": path.name,
            "sha256": hashlib.sha256(path.read_bytes()).hexdigest(),
            "package_type": "package",
            "install_dir": "site",
            "imports": [],
            "depends": [],
        }
    entries["labsupport"]["depends"] = [name for name in entries if name != "labsupport"]
    lock = json.loads((folder / LOCK_FILE).read_text("utf-8"))
    (folder / LOCK_FILE).write_text(json.dumps(lock | {"packages": entries}), "utf-8")


def site_packages(folder: Path) -> str:
    """Return the path at which the Pyodide in `folder` installs packages in the browser."""
    version = json.loads((folder / LOCK_FILE).read_text("utf-8"))["info"]["python"]
    return f"/lib/python{version.rpartition('.')[0]}/site-packages"


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _npm_package(cache: Path) -> tarfile.TarFile:
    advice = (
        "check the network, set npm_config_registry to a mirror of the npm registry, or build only the book with "
        "--no-browser-edition"
    )
    try:
        return npm.Package("pyodide", VERSION, SHA256).open(cache)
    except downloads.DownloadError as error:
        raise SetupError("Pyodide could not be downloaded.", cause=str(error), do=advice) from None


def installed(lock: Path, cache: Path, target: Sequence[str] = ()) -> Path:
    """Return a folder in the cache that has the packages of a lock file, and install them if there is none.

    `target` holds uv's options for installing packages for another Python.
    """
    folder = cache / f"packages-{hashlib.sha256(lock.read_bytes()).hexdigest()[:16]}"
    if not folder.is_dir():
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            partial = Path(scratch, "packages")
            options = [*target, "--only-binary", ":all:", "--no-deps", "-r", str(lock)]
            packages.install_into(partial, options)
            if not folder.is_dir():  # Another build may have finished first.
                shutil.move(partial, folder)
    return folder
