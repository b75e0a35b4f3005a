"""Compile greeter.proto into generated modules for the learner's process and message classes for the checks.

A check may run in a process that has already imported the learner's own ``greeter_pb2``. Protobuf does not allow two
definitions of one name in a descriptor pool, so a check never imports generated code. It loads the definition into a
private pool instead.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from labsupport.checks.rpc import once
from labsupport.lessons import protos
from labsupport.observe.child import BESIDE

KINDS = {
    "SayHello": "unary",
    "SayHelloInEach": "server streaming",
    "SayHelloToAll": "client streaming",
    "Chat": "bidirectional",
}
PEOPLE = ("Ada", "Barbara", "Edsger", "Frances", "Grace", "Ken", "Leslie", "Margaret", "Nancy", "Radia")


@dataclasses.dataclass(frozen=True)
class Method:
    """A client's view of a method: the callable, and whether its requests and responses are streams."""

    name: str
    call: Any
    streams_requests: bool
    streams_responses: bool


@once
def idl() -> SimpleNamespace:
    """Compile this lesson's service definitions, once per process.

    The result has each message class, the `services` by name, and the `directory` of the generated modules.

    >>> idl().Number(value=3).value
    3
    """
    source = BESIDE / "greeter.proto"
    directory = protos.generate(source)
    descriptor_file = directory / protos.DESCRIPTORS
    pool = descriptor_pool.DescriptorPool()
    pool.Add(descriptor_pb2.FileDescriptorSet.FromString(descriptor_file.read_bytes()).file[0])
    file = pool.FindFileByName(source.name)
    messages = {name: message_factory.GetMessageClass(kind) for name, kind in file.message_types_by_name.items()}
    return SimpleNamespace(directory=str(directory), services=file.services_by_name, **messages)


def methods_of(service: str, channel: grpc.Channel) -> dict[str, Method]:
    """Return the methods of `service` by name, bound to `channel`, as a generated stub would provide them."""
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
    """Return a handler that serves `service` with `functions`, which are keyed by method name."""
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
