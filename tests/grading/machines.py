"""Servers and workers for the tests and the benchmark of grading on many machines."""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import socket
import ssl
import sys
import threading
from collections.abc import Iterator, Sequence

from labsupport.environment import ROOT
from labsupport.processes import orphans
from labsupport.processes.owned import OwnedProcess
from tests.support.waiting import until

# The command line has no option for the tests' small course, so this adds it to the parsed arguments.
WITH_LESSONS = """
import sys
from labsupport import cli
parser = cli._parser()
parser.set_defaults(modules=tuple(sys.argv[1].split(",")))
cli._parser = lambda: parser
sys.exit(cli.main(sys.argv[2:]))
"""


class Command(OwnedProcess):
    """One labsupport command whose output goes to a file. Leaving its context kills it.

    Args:
        modules: The lessons' modules, if they are not the course's.
        prefix: A program that runs the command, such as `ip netns exec`.
    """

    def __init__(
        self,
        words: Sequence[object],
        log: pathlib.Path,
        modules: Sequence[str] = (),
        prefix: Sequence[str] = (),
        **variables: str,
    ) -> None:
        self._log = log
        start = ["-c", WITH_LESSONS, ",".join(modules)] if modules else ["-m", "labsupport"]
        environment = {**os.environ, "PYTHONPATH": orphans.python_path(), **variables}
        with log.open("wb") as output, open(os.devnull, "rb") as nothing:
            argv = [*prefix, sys.executable, *start, *map(str, words)]
            super().__init__(argv, env=environment, cwd=ROOT, stdin=nothing, stdout=output, stderr=output)

    @property
    def output(self) -> str:
        return self._log.read_text("utf-8", "replace")

    def wait_for(self, text: str) -> None:
        """Wait until the command has printed `text`."""
        until(lambda: text in self.output or self.poll() is not None, f"the output {text!r}")
        assert text in self.output, self.output

    def __exit__(self, *_: object) -> None:
        self.end()


@contextlib.contextmanager
def forwarding(listener: socket.socket, port: int, tls: ssl.SSLContext | None = None) -> Iterator[int]:
    """Forward a listening socket's connections to a port on the loopback interface. Yield the listener's port.

    Args:
        tls: If given, the forwarder terminates TLS, as stunnel does.
    """
    loop = asyncio.new_event_loop()
    stopped = asyncio.Event()

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)
                await writer.drain()

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(copy(reader, server_writer), copy(server_reader, writer))

    async def serve() -> None:
        with contextlib.closing(await asyncio.start_server(forward, sock=listener, ssl=tls)):
            await stopped.wait()
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)

    own_port = listener.getsockname()[1]
    thread = threading.Thread(target=loop.run_until_complete, args=(serve(),), daemon=True)
    thread.start()
    try:
        yield own_port
    finally:
        loop.call_soon_threadsafe(stopped.set)
        thread.join()
        loop.close()
