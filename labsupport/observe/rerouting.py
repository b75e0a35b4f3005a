"""Lead the new connections of unchanged client code to other ports, such as a wiretap's.

Most clients connect through Python's sockets. Those of Kafka and PostgreSQL connect in C, so their constructors get
other addresses instead. Either way, the program's own variables keep the servers' true addresses.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import re
import socket
import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from labsupport.copying import rebuilding
from labsupport.copying.own_modules import is_own
from labsupport.observe.patching import wrapping

LOCAL_HOSTS = ("127.0.0.1", "localhost")
PORT_IN_TEXT = re.compile(r"(127\.0\.0\.1:|localhost:|\bport=|^(?=\d+$))(\d{4,5})\b")
NATIVE_CLIENTS = {"kafka": ("confluent_kafka", ("Producer", "Consumer")), "postgresql": ("psycopg", ("connect",))}


class Router:
    """Decides where connections go. This base class sends all of them along the same routes."""

    def __init__(self, routes: Mapping[int, int]) -> None:
        self._routes = routes

    def port_for(self, connection: socket.socket, port: int) -> int:
        """Return the port to which a socket should connect instead of `port`."""
        return self._routes.get(port, port)

    def create(self, scheme: str, construct: Callable[[Mapping[int, int]], Any]) -> Any:
        """Return a new client that connects in C. `construct` takes the routes that it should follow."""
        return construct(self._routes)


def rerouted(value: Any, routes: Mapping[int, int]) -> Any:
    """Return a string or a dict of settings with the ports in `routes` replaced. Other values stay as they are."""
    if isinstance(value, str):
        return PORT_IN_TEXT.sub(lambda match: f"{match[1]}{routes.get(int(match[2]), match[2])}", value)
    if isinstance(value, dict):
        return {
            key: routes.get(item, item) if type(item) is int and key == "port" else rerouted(item, routes)
            for key, item in value.items()
        }
    return value


@contextlib.contextmanager
def rerouting(router: Router, schemes: Collection[str], namespace: dict[str, Any]) -> Iterator[None]:
    """Reroute this process's new connections during the block.

    Args:
        schemes: The protocols whose client libraries may be used.
        namespace: The program's global variables, into which it may have imported a constructor.
    """
    with contextlib.ExitStack() as undo:
        for name in ("connect", "connect_ex"):
            undo.enter_context(wrapping(socket.socket, name, functools.partial(_connect, router)))
        for scheme in NATIVE_CLIENTS.keys() & schemes:
            library, names = NATIVE_CLIENTS[scheme]
            with contextlib.suppress(ImportError):
                spaces = [vars(importlib.import_module(library)), namespace]
                for name in names:
                    constructor = _Constructor(spaces[0][name], scheme, router)
                    undo.callback(setattr, constructor, "router", Router({}))
                    undo.callback(_replace, spaces, constructor, constructor.original)
                    _replace(spaces, constructor.original, constructor)
        yield


def _connect(router: Router, original: Callable[..., Any], connection: socket.socket, address: Any) -> Any:
    is_tcp = connection.family == socket.AF_INET and connection.type == socket.SOCK_STREAM
    if is_tcp and isinstance(address, tuple) and len(address) == 2 and address[0] in LOCAL_HOSTS:
        address = (address[0], router.port_for(connection, address[1]))
    return original(connection, address)


def _replace(spaces: list[dict[str, Any]], old: object, new: object) -> None:
    """Replace an object in these namespaces, and in those of the learner's modules."""
    for space in [*spaces, *(vars(module) for module in list(sys.modules.values()) if is_own(module))]:
        space.update({name: new for name, value in list(space.items()) if value is old})


class _Constructor:
    """A stand-in for a client's constructor. Pickles, subclasses and type tests get the original."""

    def __init__(self, original: Any, scheme: str, router: Router) -> None:
        self.original = original
        self.scheme = scheme
        self.router = router

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        def construct(routes: Mapping[int, int]) -> Any:
            return self.original(*(rerouted(each, routes) for each in arguments), **rerouted(options, routes))

        return self.router.create(self.scheme, construct)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.original, name)

    def __or__(self, other: Any) -> Any:
        return self.original | other

    def __instancecheck__(self, value: object) -> bool:
        return isinstance(value, self.original)

    def __mro_entries__(self, bases: object) -> tuple[type]:
        return (self.original,)

    def __reduce__(self) -> tuple:
        return rebuilding.same, (self.original,)
