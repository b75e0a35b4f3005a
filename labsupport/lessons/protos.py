"""Compile a .proto file with protoc, as lesson 02 does.

`grpc.protos_and_services` is no alternative, because it fails if any folder on the import path has a non-ASCII letter.
"""

from __future__ import annotations

import importlib
import sys
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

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


def describe(source: Path) -> SimpleNamespace:
    """Compile a file, and return each message class, the `services` by name, and the `directory` of its modules.

    A check may run in a process that has already imported the learner's own generated modules. Protobuf does not allow
    two definitions of one name in a descriptor pool, so these classes come from a private pool.
    """
    from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

    directory = generate(source)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(descriptor_pb2.FileDescriptorSet.FromString((directory / DESCRIPTORS).read_bytes()).file[0])
    file = pool.FindFileByName(source.name)
    messages = {name: message_factory.GetMessageClass(kind) for name, kind in file.message_types_by_name.items()}
    return SimpleNamespace(directory=str(directory), services=file.services_by_name, **messages)


def bound_to(channel: Any, method: Any) -> Any:
    """Return the callable for the descriptor `method` on a gRPC channel, as a generated stub would provide it."""
    from google.protobuf.message_factory import GetMessageClass

    return getattr(channel, _kind(method))(
        f"/{method.containing_service.full_name}/{method.name}",
        request_serializer=GetMessageClass(method.input_type).SerializeToString,
        response_deserializer=GetMessageClass(method.output_type).FromString,
    )


def handler_of(service: Any, functions: Mapping[str, Callable[..., Any]]) -> Any:
    """Return a gRPC handler that serves the descriptor `service` with `functions`, which are keyed by method name."""
    import grpc
    from google.protobuf.message_factory import GetMessageClass

    methods = {}
    for method in service.methods:
        methods[method.name] = getattr(grpc, f"{_kind(method)}_rpc_method_handler")(
            functions[method.name],
            request_deserializer=GetMessageClass(method.input_type).FromString,
            response_serializer=GetMessageClass(method.output_type).SerializeToString,
        )
    return grpc.method_handlers_generic_handler(service.full_name, methods)


def _kind(method: Any) -> str:
    requests = "stream" if method.client_streaming else "unary"
    return f"{requests}_{'stream' if method.server_streaming else 'unary'}"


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
