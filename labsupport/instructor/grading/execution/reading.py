"""Parse submitted files in a sandboxed process (`submissions.reader`), and replace that process if it crashes or hangs.

One process reads many files, so that it can keep an archive open. Opening a class's archive once per member would take
quadratic time.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import socket
from typing import IO

from labsupport.checks.answer import Answer
from labsupport.instructor.grading.sandbox.sandbox import Sandbox, Zygote
from labsupport.observe.child.process import MAX_REPORT_BYTES
from labsupport.submissions import records
from labsupport.submissions.contents import FileContents, FileRequest
from labsupport.submissions.notebooks import Defect

SERVE = "labsupport.submissions.reader:serve"  # Only the sandbox imports this driver.
READ_TIMEOUT_S = 60.0  # This time limit for reading one file is generous, because the machine may be busy.


class SandboxedReader:
    """Parses submitted files in a sandbox without running their code. The sandbox starts on first use."""

    def __init__(self, zygote: Zygote) -> None:
        self._zygote = zygote
        self._resources = contextlib.ExitStack()
        self._connection: tuple[socket.socket, IO[bytes]] | None = None

    def read(self, request: FileRequest) -> FileContents:
        """Return the contents of one submitted file, or a reply that explains why the file cannot be read."""
        is_new = self._connection is None
        with open(request.path, "rb", opener=_without_following_links) as file:
            try:
                contents = self._request(request, file)
                if all(refusal.defect is not Defect.OUT_OF_MEMORY for refusal in contents.refused):
                    return contents
            except TimeoutError:
                self.close()
                return _provisional(request, "reading the notebook exceeded the time limit", Defect.TOO_LARGE)
            except (ConnectionError, records.Malformed):
                contents = _provisional(request, "the grader's process crashed while reading the file", Defect.GRADER)
        self.close()
        # The process may have used up its resource limits on earlier files, so retry once in a new process.
        return contents if is_new else self.read(request)

    def close(self) -> None:
        """End the reading process and its sandbox. A later `read` starts new ones."""
        self._connection = None
        self._resources.close()

    def _request(self, request: FileRequest, file: IO[bytes]) -> FileContents:
        channel, replies = self._connection or self._start()
        socket.send_fds(channel, [b"."], [file.fileno()])
        channel.sendall(records.dumps(request).encode() + b"\n")
        return records.loads(FileContents, replies.readline(MAX_REPORT_BYTES))

    def _start(self) -> tuple[socket.socket, IO[bytes]]:
        sandbox = self._resources.enter_context(Sandbox(self._zygote))
        ours, theirs = socket.socketpair()
        self._resources.enter_context(ours)
        ours.settimeout(READ_TIMEOUT_S)
        with theirs:
            empty = Answer((), "source", b"", launch=functools.partial(sandbox.launch, needs_network=False))
            self._resources.enter_context(empty.start(SERVE, fds=[theirs.fileno()], fd=theirs.fileno()))
        self._connection = ours, self._resources.enter_context(ours.makefile("rb"))
        return self._connection


def _provisional(request: FileRequest, why: str, defect: Defect) -> FileContents:
    return dataclasses.replace(FileContents.refusing(request, why, defect), is_provisional=True)


def _without_following_links(path: str, flags: int) -> int:
    """Open a submitted file, unless it has been replaced by a symbolic link."""
    return os.open(path, flags | os.O_NOFOLLOW)
