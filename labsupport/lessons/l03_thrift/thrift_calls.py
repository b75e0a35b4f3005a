"""Both ends of a Thrift call as this lesson's checks need them, over every pair of protocol and transport."""

from __future__ import annotations

import contextlib
import itertools
import logging
import socket
import threading
from collections.abc import Iterator
from types import ModuleType
from typing import Any

from labsupport.checks.child import BESIDE
from labsupport.checks.rpc import once
from labsupport.checks.stage import Stage
from labsupport.errors import SetupError
from labsupport.services.thrift import load

HOST = "127.0.0.1"
Pair = tuple[str, str]  # a protocol and a transport
PAIRS: tuple[Pair, ...] = tuple(itertools.product(("binary", "compact", "JSON"), ("buffered", "framed")))
PLAIN = PAIRS[0]


@once
def definition(name: str) -> ModuleType:
    """One of the lesson's definitions, in Python."""
    path = BESIDE / f"{name}.thrift"
    if not path.exists():
        raise SetupError(f"{path} is missing", do="get the course's folder again: the checks read it there")
    return load(path)


def layers(connection: socket.socket, pair: Pair = PLAIN) -> Any:
    """Thrift's protocol on its transport on a socket that is connected."""
    from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
    from thrift.transport import TSocket, TTransport

    protocols = {
        "binary": TBinaryProtocol.TBinaryProtocolFactory,
        "compact": TCompactProtocol.TCompactProtocolFactory,
        "JSON": TJSONProtocol.TJSONProtocolFactory,
    }
    transports = {"buffered": TTransport.TBufferedTransportFactory, "framed": TTransport.TFramedTransportFactory}
    protocol, transport = pair
    inner = TSocket.TSocket()
    inner.setHandle(connection)
    return protocols[protocol]().getProtocol(transports[transport]().getTransport(inner))


@contextlib.contextmanager
def client_of(service: Any, port: int, timeout_s: float, pair: Pair = PLAIN) -> Iterator[Any]:
    """A client of a service on a connection of its own."""
    with socket.create_connection((HOST, port), timeout=timeout_s) as connection:
        yield service.Client(layers(connection, pair))


class ThriftServer:
    """A server of ours, a thread for each connection; it listens while it is used as a context manager.

    Args:
        processor: answers the calls.

    Attributes:
        port: where it listens.
        connections: those that clients have opened.
        spoken: for each client that has begun to speak, the pair that it speaks.
        ends: the connection on which the next reply is sent ends with it.
    """

    def __init__(self, processor: Any, pair: Pair = PLAIN) -> None:
        self._processor, self._pair = processor, pair
        self._socket = socket.socket()
        self._socket.bind((HOST, 0))
        self.connections: list[socket.socket] = []
        self.port, self.ends = self._socket.getsockname()[1], False
        self.spoken: list[Pair | None] = []

    @property
    def unread(self) -> bool:
        """Whether a client has said something that nobody has read yet."""
        for each in list(self.connections):
            with contextlib.suppress(OSError):  # there is nothing, or it is closed
                if each.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT):
                    return True
        return False

    def __enter__(self) -> ThriftServer:
        logging.disable(logging.CRITICAL)  # the library would log what a client sees as a failure
        self._socket.listen()
        threading.Thread(target=self._accept, name="thrift", daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        for each in (self._socket, *self.connections):
            with contextlib.suppress(OSError):  # it may have been closed at the other end
                each.shutdown(socket.SHUT_RDWR)
        self._socket.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):  # until it is closed
            while True:
                self.connections.append(self._socket.accept()[0])
                threading.Thread(target=self._serve, args=(self.connections[-1],), daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        with contextlib.suppress(Exception), connection:  # a client of another protocol ends it in one way or another
            self.spoken.append(spoken_in(connection.recv(6, socket.MSG_PEEK | socket.MSG_WAITALL)))
            stack = layers(connection, self._pair)
            while True:
                self._processor.process(stack, stack)
                if self.ends:
                    self.ends = False
                    break


def spoken_in(first: bytes) -> Pair | None:
    """What a client speaks, by its first six bytes; a frame of less than 16 MB begins with a zero."""
    transport, start = ("framed", first[4:]) if first[:1] == b"\0" else ("buffered", first)
    for protocol, mark in (("binary", b"\x80\x01"), ("compact", b"\x82"), ("JSON", b"[")):
        if start.startswith(mark):
            return protocol, transport
    return None


def must_speak(stage: Stage, spoken: Pair | None, pair: Pair, who: str) -> None:
    """An end of the learner's speaks the pair that it was given, not another one."""
    wrong = "framed" if who == "your server" else "buffered"  # the other way round is another mistake
    names = {
        "one_protocol_for_all": spoken and spoken[0] != pair[0],
        "framed_server_with_buffered_client": spoken and pair[1] != spoken[1] == wrong,
    }
    stage.must(spoken == pair, names, f"{who} does not speak what it was to speak", pair, spoken or "neither")
