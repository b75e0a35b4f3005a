"""Compile greeter.proto into generated modules for the learner's process and message classes for the checks."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any

import grpc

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
    return protos.describe(BESIDE / "greeter.proto")


def methods_of(service: str, channel: grpc.Channel) -> dict[str, Method]:
    """Return the methods of `service` by name, bound to `channel`, as a generated stub would provide them."""
    methods = {}
    for method in idl().services[service].methods:
        call = protos.bound_to(channel, method)
        methods[method.name] = Method(method.name, call, method.client_streaming, method.server_streaming)
    return methods


def handler_of(service: str, functions: Mapping[str, Callable[..., Any]]) -> grpc.GenericRpcHandler:
    """Return a handler that serves `service` with `functions`, which are keyed by method name."""
    return protos.handler_of(idl().services[service], functions)
