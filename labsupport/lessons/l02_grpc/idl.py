"""An interface definition (`.proto`) for the checks: generated modules for a learner's process, messages for ours.

A check speaks to a learner's server over the wire, from a process that may have loaded the learner's own
``greeter_pb2``. Two definitions of one name in one pool are an error of protobuf, so a check never imports generated
code: it reads the definition into a pool of its own.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from labsupport.checks.child import BESIDE
from labsupport.checks.rpc import once
from labsupport.errors import SetupError
from labsupport.processes import orphans

KINDS = {
    "SayHello": "unary",
    "SayHelloInEach": "server streaming",
    "SayHelloToAll": "client streaming",
    "Chat": "bidirectional",
}
PEOPLE = ("Ada", "Barbara", "Edsger", "Frances", "Grace", "Ken", "Leslie", "Margaret", "Nancy", "Radia")


@dataclasses.dataclass(frozen=True)
class Method:
    """A method as a client has it: what calls it, and whether it takes and gives streams."""

    name: str
    call: Any
    takes_many: bool
    gives_many: bool


@once
def idl() -> SimpleNamespace:
    """The definition of this lesson's services, compiled once in this process.

    It has the class of each message, its `services` by name, and a `directory` with greeter_pb2 and greeter_pb2_grpc.

    >>> idl().Number(value=3).value
    3
    """
    from grpc_tools import protoc  # the compiler is large, and the children that import this module never need it

    source = BESIDE / "greeter.proto"
    if not source.exists():
        raise SetupError(f"{source} is missing", do="get the course's folder again: the checks read it there")
    directory = orphans.private_directory("idl")
    directory.chmod(0o755)  # made from what every learner has, and read by an answer's user in a sandbox
    described = directory / "greeter.bin"
    outputs = f"--python_out={directory}", f"--grpc_python_out={directory}", f"-o{described}"
    if protoc.main(["protoc", f"-I{BESIDE}", *outputs, source.name]):
        raise SetupError(f"{source} cannot be compiled", cause="it was changed", do="undo that: the checks read it too")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(descriptor_pb2.FileDescriptorSet.FromString(described.read_bytes()).file[0])
    file = pool.FindFileByName(source.name)
    messages = {name: message_factory.GetMessageClass(kind) for name, kind in file.message_types_by_name.items()}
    return SimpleNamespace(directory=str(directory), services=file.services_by_name, **messages)


def methods_of(service: str, channel: grpc.Channel) -> dict[str, Method]:
    """What a generated stub offers: the methods of `service`, by name, to be called over `channel`."""
    methods = {}
    for method in idl().services[service].methods:
        call = getattr(channel, _kind(method))(
            f"/greeter.{service}/{method.name}",
            request_serializer=message_factory.GetMessageClass(method.input_type).SerializeToString,
            response_deserializer=message_factory.GetMessageClass(method.output_type).FromString,
        )
        methods[method.name] = Method(method.name, call, method.client_streaming, method.server_streaming)
    return methods


def handler_of(service: str, functions: Mapping[str, Callable[..., Any]]) -> grpc.GenericRpcHandler:
    """What a server needs to answer `service` with `functions`, by method name."""
    methods = {}
    for method in idl().services[service].methods:
        methods[method.name] = getattr(grpc, f"{_kind(method)}_rpc_method_handler")(
            functions[method.name],
            request_deserializer=message_factory.GetMessageClass(method.input_type).FromString,
            response_serializer=message_factory.GetMessageClass(method.output_type).SerializeToString,
        )
    return grpc.method_handlers_generic_handler(f"greeter.{service}", methods)


def _kind(method: Any) -> str:
    requests = "stream" if method.client_streaming else "unary"
    return f"{requests}_{'stream' if method.server_streaming else 'unary'}"
