"""Use a Jupyter server's kernels and terminals through the requests that its page sends, without a browser's cost."""

from __future__ import annotations

import json
import re
import uuid
from typing import Any

import requests
import websocket

TIMEOUT_S = 600  # A cell may install a server, or wait for an incident's verdict.
PROMPT = r"\[status (\d+)\]"


class JupyterApi:
    """The server that has printed `address`, whose root is the course's folder."""

    def __init__(self, address: str) -> None:
        self.url, self.token = re.match(r"(http://[^/]+/).*token=(\w+)", address).groups()
        self._links: list[websocket.WebSocket] = []

    def address_of(self, notebook: str) -> str:
        return f"{self.url}lab/tree/lessons/{notebook}?token={self.token}"

    def kernel(self, notebook: str) -> Kernel:
        session = self._post("sessions", path=f"lessons/{notebook}", name=notebook, type="notebook")
        return Kernel(self._connect(f"api/kernels/{session['kernel']['id']}/channels"))

    def terminal(self) -> Terminal:
        """Open a terminal as File > New > Terminal does."""
        return Terminal(self._connect(f"terminals/websocket/{self._post('terminals')['name']}"))

    def close(self) -> None:
        for link in self._links:
            link.shutdown()

    def _post(self, resource: str, **body: str) -> Any:
        response = requests.post(f"{self.url}api/{resource}?token={self.token}", json=body, timeout=TIMEOUT_S)
        response.raise_for_status()
        return response.json()

    def _connect(self, path: str) -> websocket.WebSocket:
        url = f"ws{self.url.removeprefix('http')}{path}?token={self.token}"
        self._links.append(websocket.create_connection(url, timeout=TIMEOUT_S))
        return self._links[-1]


class Kernel:
    def __init__(self, link: websocket.WebSocket) -> None:
        self._link = link

    def run(self, code: str) -> str:
        """Run a cell, which must raise no error, and return what it prints."""
        header = {"msg_id": uuid.uuid4().hex, "msg_type": "execute_request", "session": "test", "version": "5.3"}
        request = {"header": header, "parent_header": {}, "metadata": {}, "content": {"code": code, "silent": False}}
        self._link.send(json.dumps(request | {"channel": "shell"}))
        printed = ""
        while True:
            message = json.loads(self._link.recv())
            content = message["content"]
            if message["parent_header"].get("msg_id") == header["msg_id"]:
                assert "traceback" not in content, "\n".join([printed, *content["traceback"]])
                printed += content.get("text", "")
                if content.get("execution_state") == "idle":
                    return printed


class Terminal:
    def __init__(self, link: websocket.WebSocket) -> None:
        self._link = link
        self._unread = ""
        self.run("PS1='[status $?]'")

    def type(self, line: str) -> None:
        self._link.send(json.dumps(["stdin", f"{line}\r"]))

    def shows(self, pattern: str) -> str:
        """Return the output up to the pattern's next match, which must appear before the running command ends."""
        while not (found := re.search(pattern, self._unread)):
            assert not re.search(PROMPT, self._unread), f"expected {pattern} in: {self._unread}"
            kind, text = json.loads(self._link.recv())
            self._unread += text if kind == "stdout" else ""
        shown, self._unread = self._unread[: found.end()], self._unread[found.end() :]
        return shown

    def run(self, line: str, status: int = 0) -> str:
        self.type(line)
        return self.shows(rf"\[status {status}\]")

    def press_ctrl_c(self, status: int = 0) -> None:
        self._link.send(json.dumps(["stdin", "\x03"]))
        assert "Traceback" not in self.shows(rf"\[status {status}\]")
