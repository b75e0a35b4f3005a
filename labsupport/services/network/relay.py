"""Forward TCP connections through this process, so that it can block, delay, cut or observe each direction.

    Relay     accepts connections on local ports and connects to their servers, all in one thread
    TcpLink   one connection, with two sockets and two streams
    Stream    one direction of a link; a subclass decides which data is forwarded, and when

A relay that forwards everything must be invisible to both ends, apart from its latency. Besides copying bytes, it has
to preserve these properties of TCP:

**A connection ends in one of two ways.** A sender that has finished closes its direction (FIN) and may keep receiving,
so the two streams of a link end separately. A peer that aborts resets the connection (RST), and the other end loses any
unread data. The relay forwards each kind of ending as the same kind, after the data that preceded it.

**Closing a socket with unread data resets the connection.** The relay therefore keeps reading a finished stream, and
discards what arrives.

**A slow reader blocks the writer.** The kernel buffers a limited amount of data and then applies backpressure. The
relay does the same: while a stream waits to write, it buffers only about as much as a network would.

**The kernel accepts a connection before the application does.** A client that is partitioned from its server can
therefore still connect, unless its packets are dropped (see `packets`). The relay connects to the server only once the
link is no longer held.

Subclasses of `Stream` implement client-side faults (`proxy`), partitions between nodes (`partitions`), and the tap with
which checks observe and hold messages (`labsupport.observe.wiretap`).

See https://www.rfc-editor.org/rfc/rfc9293, section 3.5.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import struct
import threading
import weakref
from collections.abc import Callable
from typing import Any, TypeVar

from labsupport.processes.lines import unread_bytes
from labsupport.processes.loop import LoopThread

Kind = TypeVar("Kind", bound="Relay")
HOST = "127.0.0.1"
# Each of the relay's sockets buffers this much unread data before the sender blocks. A real network and the kernels at
# its two ends would buffer about as much.
KEPT_BYTES = 256 * 1024
# Every kernel accepts this much data without a read. After more, a FIN may be waiting in the sender's buffer.
SMALL_WINDOW_BYTES = 32 * 1024
CONNECT_S = 10.0
# If the server is down, the relay waits this long for the client's first byte before it resets the connection. The wait
# must be limited, because some clients expect the server to send first.
FIRST_BYTE_TIMEOUT_S = 1.0

_relays: weakref.WeakSet[Relay] = weakref.WeakSet()


def relayed_descriptors() -> set[int]:
    """Return the file descriptors of the connections that any relay of this process forwards."""
    return {sock.fileno() for relay in list(_relays) for link in list(relay.links) for sock in link.sockets}


def connecting_ports() -> set[int]:
    """Return the ports to which a relay is connecting. `relayed_descriptors` does not include those sockets yet."""
    links = [link for relay in list(_relays) for link in list(relay.links)]
    return {link.server_port for link in links if link.server_port and not link.far.sock}


class Side(asyncio.StreamReader):
    """One of the two sockets of a relayed connection. Read from this object, and write to its `writer`.

    Attributes:
        broken: whether the peer has reset the connection. A reader first gets the data that preceded the reset.
    """

    writer: asyncio.StreamWriter
    sock: socket.socket | None = None  # This is set once the connection has been accepted or established.
    broken = False
    received_bytes = 0

    def __init__(self, relay: Relay) -> None:
        super().__init__(KEPT_BYTES // 2, relay.loop)
        self.relay = relay

    async def open(self, **where: Any) -> None:
        """Connect the socket. The keyword arguments are passed to `loop.create_connection`."""
        protocol = asyncio.StreamReaderProtocol(self, loop=self.relay.loop)
        # Only `wait_closed` uses this future. If a reset were stored in it, asyncio could log that as never retrieved.
        protocol._closed.cancel()  # type: ignore[attr-defined]
        transport, _ = await self.relay.loop.create_connection(lambda: protocol, **where)
        self.writer = asyncio.StreamWriter(transport, protocol, self, self.relay.loop)
        self.sock = self.sock or transport.get_extra_info("socket")

    def feed_data(self, data: Any) -> None:
        self.received_bytes += len(data)
        super().feed_data(data)

    @property
    def written_bytes(self) -> int:
        """The number of bytes that the peer has sent, including those that are still in this machine's kernel."""
        is_open = self.sock is not None and self.sock.fileno() >= 0
        return self.received_bytes + (unread_bytes(self.sock.fileno()) if self.sock and is_open else 0)

    def set_exception(self, error: BaseException) -> None:
        self.broken = True
        self.feed_eof()
        self.relay.announce()

    @property
    def unread(self) -> bytes:
        """The data that has arrived but has not been read."""
        return bytes(self._buffer)  # type: ignore[attr-defined]

    def may_have_ended(self) -> bool:
        """Return whether the peer has closed or reset an accepted connection, or has sent too much data to tell.

        This takes over the data that the kernel has received, so the result does not depend on the event loop's delay.
        """
        assert self.sock is not None
        while not self._eof and len(self.unread) <= SMALL_WINDOW_BYTES:  # type: ignore[attr-defined]
            try:
                data = self.sock.recv(KEPT_BYTES)
            except OSError as error:
                return not isinstance(error, BlockingIOError)
            if not data:
                break
            self.feed_data(data)
        return True

    def end(self) -> None:
        """Close the sending direction (FIN), so that the peer reads the end of the stream."""
        if not self.writer.is_closing():
            with contextlib.suppress(OSError):
                self.writer.write_eof()

    def reset(self) -> None:
        """Reset the connection (RST). The peer loses any data that it has not read."""
        with contextlib.suppress(OSError):
            linger = struct.pack("ii", 1, 0)
            self.writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        self.writer.transport.abort()


class Stream:
    """One direction of a relayed connection, from `source` to `sink`. All of its methods run in the relay's thread."""

    resets_pass = True  # If this is false, the stream forwards a TCP reset (RST) as an orderly close (FIN).
    link: TcpLink
    source: Side
    sink: Side
    over = False  # This becomes true once the relay has forwarded the sender's close or reset to the receiver.

    async def is_held(self) -> bool:
        """Return whether this stream must hold back its data, and also any close or reset of the connection.

        The relay calls this method again after each `Relay.announce`.
        """
        return False

    async def may_pass(self) -> None:
        """Wait until this stream may forward data, which is when `is_held` returns False."""
        while await self.is_held():
            await self.link.relay.change()

    async def carry(self) -> None:
        """Forward data from the source to the sink until the source ends."""
        while data := await self.source.read(KEPT_BYTES):
            await self.may_pass()
            await self.send(data)

    async def send(self, data: bytes) -> None:
        """Write `data` to the receiving socket, and wait until that socket's buffer has room for more."""
        self.sink.writer.write(data)
        await self.sink.writer.drain()

    async def run(self) -> None:
        """Forward data until the sender closes or resets the connection, and then forward that close or reset.

        Any data that arrives afterward is discarded.
        """
        try:
            await self.carry()
        except OSError:  # The receiver has closed its socket.
            if self.resets_pass:
                # Reset the sender's connection, as a kernel does when data arrives for a closed socket.
                self.source.reset()
        await self._end()
        self.over = True
        self.link.relay.announce()
        while await self.source.read(KEPT_BYTES):
            pass
        await self.link.relay.until(lambda: self.source.broken or (self.link.there.over and self.link.back.over))
        if self.source.broken:
            await self._end()  # Forward a reset that arrives after an orderly close.

    async def _end(self) -> None:
        await self.may_pass()
        if self.source.broken and self.resets_pass:
            self.sink.reset()
        else:
            self.sink.end()


class TcpLink:
    """One relayed TCP connection. The stream `there` carries data to the server, and `back` to the client."""

    def __init__(self, relay: Relay, there: Stream, back: Stream) -> None:
        self.relay, self.there, self.back = relay, there, back
        self.near, self.far = Side(relay), Side(relay)
        there.link = back.link = self
        there.source = back.sink = self.near
        there.sink = back.source = self.far
        self.task: asyncio.Task  # This task relays the connection.
        self.server_port: int | None = None  # This is set when the relay begins to connect to the server.
        self.is_abandoned = False  # If this is set while a new link is held, the server never sees the connection.

    @property
    def sockets(self) -> list[socket.socket]:
        return [side.sock for side in (self.near, self.far) if side.sock]

    @property
    def open_sides(self) -> list[Side]:
        return [side for side in (self.near, self.far) if hasattr(side, "writer")]

    def abandon_if_ended(self) -> None:
        """Keep a connection that was opened during a partition from the server, if its client has given up."""
        self.is_abandoned = self.is_abandoned or self.near.may_have_ended()

    def reset(self) -> None:
        """Reset the connection at both ends."""
        for side in self.open_sides:
            side.reset()
        self.task.cancel()


class Relay(LoopThread):
    """A TCP relay that forwards connections from local ports to servers. Use it in a `with` block, or call `close`."""

    def __init__(self) -> None:
        super().__init__("relay")
        self.links: set[TcpLink] = set()
        self._opening: set[TcpLink] = set()  # These links have been accepted, but are not in `links` yet.
        # This maps each listening socket to a function that accepts all of its pending connections.
        self._acceptors: dict[socket.socket, Callable[[], bool]] = {}
        self._listening: dict[int, asyncio.Task] = {}  # Cancelling a task closes its port.
        self._changed = asyncio.Event()
        _relays.add(self)
        self.start()

    def listen(
        self, host: str, port: int, streams: Callable[[], tuple[Stream, Stream]], at: tuple[str, int] = (HOST, 0)
    ) -> int:
        """Start relaying connections to a server, and return the port on which the relay accepts them.

        Args:
            host, port: the server's address.
            streams: a function that creates the two streams of a new link, first the one toward the server.
            at: the address on which to listen. Port 0 stands for any free port.
        """
        listener = socket.create_server(at)
        listener.setblocking(False)

        def accept_pending() -> bool:
            """Create a link for each pending connection, and return whether that succeeded."""
            while True:
                try:
                    near, _ = listener.accept()
                except OSError as error:
                    return isinstance(error, BlockingIOError)
                near.setblocking(False)
                link = TcpLink(self, *streams())
                link.near.sock = near
                link.task = self.loop.create_task(self._relay(link, near, host, port))
                self._opening.add(link)
                self._accepted(link)

        async def serve() -> None:
            try:
                while True:
                    await self._until_readable(listener)
                    if not accept_pending():  # The process may have run out of file descriptors, so retry shortly.
                        await asyncio.sleep(0.1)
            finally:
                del self._acceptors[listener]
                listener.close()

        def start_serving() -> None:
            self._acceptors[listener] = accept_pending
            task = self.loop.create_task(serve())
            task.add_done_callback(lambda _: listener.close())  # The task may be cancelled before it starts.
            self._listening[listener.getsockname()[1]] = task

        if threading.current_thread() is self._thread:
            start_serving()
        else:
            self.call(start_serving)
        return listener.getsockname()[1]

    def call(self, act: Callable, *args: Any) -> Any:
        """Call the function `act` in the relay's thread, and return its result.

        Afterward, wake all waiting streams, so that each checks again whether it may send data.
        """
        value = super().call(act, *args)
        self.poke()
        return value

    def poke(self) -> None:
        """Wake all streams that are waiting to send data. Any thread may call this, even after the relay has closed."""
        with contextlib.suppress(RuntimeError):  # The event loop may be closed already.
            self.post(self.announce)

    def announce(self) -> None:
        """Wake all streams and new connections that are waiting in `change()`. Call this only in the relay's thread."""
        self._changed.set()
        self._changed = asyncio.Event()

    async def change(self, at_most_s: float | None = None) -> None:
        """Wait until `announce` is called, or until `at_most_s` seconds have passed."""
        changed = self.loop.create_task(self._changed.wait())
        # Use `asyncio.wait` and not `wait_for`. Before Python 3.12, `wait_for` can lose a cancellation that arrives
        # just as the event is set.
        try:
            await asyncio.wait([changed], timeout=at_most_s)
        finally:
            changed.cancel()

    async def until(self, condition: Callable[[], object]) -> None:
        """Wait until `condition()` returns a true value. Evaluate it again after each call to `announce`."""
        while not condition():
            await self.change()

    def let_go(self) -> None:
        """Close the connections that were accepted so late that their tasks never started."""
        for link in self._opening:
            for sock in link.sockets:
                sock.close()

    def __enter__(self: Kind) -> Kind:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # ---- Internals

    def _accepted(self, link: TcpLink) -> None:
        """Prepare a link that has just been accepted. By default, do nothing."""

    async def _until_readable(self, listener: socket.socket) -> None:
        is_readable = asyncio.Event()
        self.loop.add_reader(listener, is_readable.set)
        try:
            await is_readable.wait()
        finally:
            self.loop.remove_reader(listener)

    async def _relay(self, link: TcpLink, near: socket.socket, host: str, port: int) -> None:
        """Connect to the server on behalf of a new client, and forward data until both directions have ended."""
        try:
            # Set TCP_NODELAY on the client's socket, because asyncio sets it only on the socket to the server.
            near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await link.near.open(sock=near)
        except OSError:  # On macOS, setting up the socket fails if the client has already disconnected.
            near.close()
            return
        finally:
            self._opening.discard(link)
        self.links.add(link)
        try:
            while await link.there.is_held() or await link.back.is_held():
                await self.change()
            if link.is_abandoned:
                link.near.reset()
                return
            link.server_port = port
            try:
                await asyncio.wait_for(link.far.open(host=host, port=port), CONNECT_S)
            except (OSError, asyncio.TimeoutError):
                # Keep the connection open until the client sends something. Some clients do not expect an immediate
                # reset: pika raises `ValueError`, which a reconnect loop would not catch.
                with contextlib.suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(link.near.read(1), FIRST_BYTE_TIMEOUT_S)
                link.near.reset()
            else:
                await asyncio.gather(link.there.run(), link.back.run())
            for side in link.open_sides:
                side.writer.close()
        except BaseException:  # The link was reset, or the relay is closing.
            for side in link.open_sides:
                side.writer.transport.abort()
            raise
        finally:
            self.links.discard(link)
