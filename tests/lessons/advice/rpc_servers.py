"""Provide what the gRPC and Thrift tests share: a certificate, processes, and faults inside a handler."""

import contextlib
import os
import subprocess
import sys
import time
from pathlib import Path

from tests.support.waiting import LIMIT_S

ROOT = Path(__file__).resolve().parents[3]
CERTIFICATE = Path("certificate.pem")
KEY = Path("key.pem")


def make_certificate():
    """Write a self-signed certificate for 127.0.0.1 and its key to the current folder."""
    subject = ["-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1"]
    files = ["-keyout", KEY, "-out", CERTIFICATE]
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", *subject, *files]
    subprocess.run(command, check=True, capture_output=True)


class Process:
    """A module of this folder that runs in the current folder, and appends its output to a file."""

    def __init__(self, module, *arguments, **variables):
        self.command = [sys.executable, "-u", "-m", f"tests.lessons.advice.{module}", *map(str, arguments)]
        self.variables = os.environ | {"PYTHONPATH": str(ROOT), "GRPC_VERBOSITY": "NONE"} | variables
        self.log = Path("-".join([module, *map(str, arguments)]) + ".log")
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.kill()
        print(self.output)

    @property
    def output(self):
        return self.log.read_text()

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, env=self.variables, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def wait(self):
        return self.process.wait(LIMIT_S)


@contextlib.contextmanager
def fault(kind, key):
    """Make the handler of the request `key` "raise" or "hang" after its commit, until the block ends."""
    flag = Path(f"{kind}-{key}")
    flag.touch()
    try:
        yield
    finally:
        flag.unlink()


def suffer_faults(key):
    """Raise or hang if a `fault` is active for the request `key`."""
    if Path(f"raise-{key}").exists():
        print(f"raising in {key}")
        raise RuntimeError("a bug after the commit")
    if Path(f"hang-{key}").exists():
        print(f"hanging in {key}")
    while Path(f"hang-{key}").exists():
        time.sleep(0.02)
