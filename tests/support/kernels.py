"""Run cells in a real Jupyter kernel that is started as `lab` starts it."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import re
import sys
from pathlib import Path

from jupyter_client.manager import KernelManager

from labsupport.environment import lab
from tests.support.waiting import LIMIT_S


@dataclasses.dataclass
class Output:
    stdout: str = ""
    stderr: str = ""
    error: str = ""
    traceback: str = ""  # This has no color codes.


class Kernel:
    def __init__(self, manager: KernelManager) -> None:
        self.manager = manager
        self.client = manager.client()

    def run(self, code: str, cell_id: str = "") -> Output:
        """Run a cell, and press the stop button each time that it prints the line "stop me"."""
        content = {"code": code, "silent": False, "allow_stdin": False, "stop_on_error": False}
        request = self.client.session.msg("execute_request", content, metadata={"cellId": cell_id})
        self.client.shell_channel.send(request)
        output = Output()
        presses = 0
        while True:
            message = self.client.get_iopub_msg(timeout=LIMIT_S)
            content = message["content"]
            if message["parent_header"].get("msg_id") != request["header"]["msg_id"]:
                continue
            if message["msg_type"] == "stream":
                setattr(output, content["name"], getattr(output, content["name"]) + content["text"])
            elif message["msg_type"] == "error":
                output.error = content["ename"]
                output.traceback = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(content["traceback"]))
            elif content.get("execution_state") == "idle":
                return output
            if output.stdout.count("stop me\n") > presses:
                presses += 1
                self.manager.interrupt_kernel()


def lab_variables(folder: Path, **variables: str) -> dict[str, str]:
    """Return the environment variables of a kernel under `lab`, with IPython's own files in `folder`."""
    environment = {**os.environ, "IPYTHONDIR": str(folder / "ipython"), **variables}
    lab.prepare(environment)
    return environment


@contextlib.contextmanager
def started_kernel(folder: Path, environment: dict[str, str], python: str | Path = sys.executable):
    manager = KernelManager()
    manager.kernel_spec.argv = [str(python), "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    manager.start_kernel(cwd=str(folder), env=environment)
    kernel = Kernel(manager)
    try:
        kernel.client.start_channels()
        kernel.client.wait_for_ready(LIMIT_S)
        yield kernel
    finally:
        kernel.client.stop_channels()
        manager.shutdown_kernel(now=True)
