"""Compile a .proto file with protoc, as lesson 02 does.

`grpc.protos_and_services` is no alternative, because it fails if any folder on the import path has a non-ASCII letter.
"""

from __future__ import annotations

import importlib
import sys
import tempfile
from pathlib import Path
from types import ModuleType

from labsupport.errors import SetupError
from labsupport.processes import orphans

DESCRIPTORS = "descriptors.bin"


def generate(source: Path) -> Path:
    """Compile one of the course's files, and return a directory with its two modules and its `DESCRIPTORS`."""
    directory = orphans.private_directory("idl")
    directory.chmod(0o755)  # The files contain no secrets, and a check may run the answer as another user.
    if not _compile(source, directory):
        raise SetupError(
            f"{source} cannot be compiled",
            cause="the file is missing or has been modified",
            do="restore the original file, because the checks depend on it",
        )
    return directory


def load(source: Path) -> tuple[ModuleType, ModuleType]:
    """Return the modules with a file's messages and services. If it has an error, exit after protoc's message."""
    with tempfile.TemporaryDirectory() as directory:
        if not _compile(source, Path(directory)):
            sys.exit(f"Cannot compile {source.name}.")
        sys.path.insert(0, directory)
        try:
            return importlib.import_module(f"{source.stem}_pb2"), importlib.import_module(f"{source.stem}_pb2_grpc")
        finally:
            sys.path.remove(directory)


def _compile(source: Path, directory: Path) -> bool:
    from grpc_tools import protoc  # The compiler is large, and most processes that import this module never need it.

    standard_types = Path(protoc.__file__).with_name("_proto")  # This has google/protobuf/timestamp.proto and others.
    outputs = f"--python_out={directory}", f"--grpc_python_out={directory}", f"-o{directory / DESCRIPTORS}"
    return protoc.main(["protoc", f"-I{source.parent}", f"-I{standard_types}", *outputs, source.name]) == 0
