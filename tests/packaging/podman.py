"""Let the real Docker Compose drive a Podman service of the test's own, in a private network.

This needs root, Debian's `podman`, `runc` and `catatonit`, Compose 2 or later, and the Dockerfile's two base images.
Get those with `podman pull`. Without a registry, `podman import` stand-ins under their names:

- For Debian, the result of `debootstrap --variant=minbase trixie`, with a /usr/sbin/policy-rc.d that exits with 101.
  Set PATH in the image, and SSL_CERT_FILE if you add certificates.
- For Temurin, any Java 17 at /opt/java/openjdk, with its links resolved.

LAB_TEST_IMAGE names an image to use instead of building one. The course's code comes from the mounted folder anyway.
"""

from __future__ import annotations

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import uuid
from pathlib import Path

import pytest

from labsupport.processes import linux, private_network
from labsupport.processes.owned import OwnedProcess
from tests.support.waiting import until
from tests.view.in_jupyterlab.computer import ROOT

BASE_IMAGES = re.findall(r"^(?:FROM |COPY --from=)(\S+)", (ROOT / "Dockerfile").read_text(), re.MULTILINE)
UID = 1000
# Podman's default limits are more than some machines grant, and crun refuses hybrid cgroups.
SETTINGS = """
[containers]
default_ulimits = ["nofile=8192:8192", "nproc=8192:8192"]
[engine]
runtime = "runc"
"""


class Engine:
    """Runs the manual's `docker compose` commands."""

    def __init__(self, program, variables, scratch):
        self._program, self._variables, self._scratch = program, variables, scratch

    def run(self, folder, command):
        done = subprocess.run(self._words(command), **self._options(folder), capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def serving(self, folder, command):
        """Yield the address that a command prints, and then stop it with Ctrl-C."""
        log = self._scratch / f"{uuid.uuid4().hex}.log"
        address = re.compile(r"(?:is ready:|Open) (http://\S+)\s")
        with log.open("wb") as sink:
            process = OwnedProcess(self._words(command), **self._options(folder), stdout=sink, stderr=sink)
        try:
            until(lambda: address.search(log.read_text()) or process.poll() is not None, "the printed address")
            yield address.search(log.read_text())[1]
        finally:
            process.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(60)
            process.end()
            print(log.read_text())

    def _words(self, command):
        return [*self._program, *shlex.split(command.removeprefix("docker compose "))]

    def _options(self, folder):
        return {"cwd": folder, "env": self._variables, "stdin": subprocess.DEVNULL}


@contextlib.contextmanager
def engine(course):
    """Build the image from a copy of the course, and move this thread into the network of a new engine."""
    compose = _compose()
    project = f"term-{uuid.uuid4().hex[:8]}"
    image = f"docker.io/library/{project}-lab"  # Compose looks for this name.
    with contextlib.ExitStack() as stack:
        if built := os.environ.get("LAB_TEST_IMAGE"):
            _podman("tag", built, image)
        else:
            if missing := [name for name in BASE_IMAGES if not _works("podman", "image", "exists", name)]:
                pytest.skip(f"Podman lacks the images {' and '.join(missing)}; see tests/packaging/podman.py")
            _podman("build", "--pull=never", "--network=host", "--force-rm", "--tag", image, course)
        stack.callback(_podman, "rmi", image)

        outside = stack.enter_context(open("/proc/thread-self/ns/net"))
        stack.callback(linux.libc_call, "setns", outside.fileno(), linux.CLONE_NEWNET)
        private_network.enter()  # The course's ports are free there, and any download fails.
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        host = f"unix://{scratch}/socket"
        (scratch / "containers.conf").write_text(SETTINGS)
        configured = os.environ | {"CONTAINERS_CONF": str(scratch / "containers.conf")}
        stack.callback(OwnedProcess(["podman", "system", "service", "--time=0", host], env=configured).end)
        until((scratch / "socket").exists, "Podman's service")

        variables = {name: value for name, value in os.environ.items() if not name.startswith(("DOCKER_", "COMPOSE_"))}
        variables |= {"DOCKER_HOST": host, "COMPOSE_PROJECT_NAME": project, "LAB_UID": str(UID)}
        ours = Engine(compose, variables, scratch)
        stack.callback(ours.run, course, "docker compose --profile lab down --volumes --remove-orphans")
        stack.callback(_remove_containers, project)
        yield ours


def _compose():
    """Return the command that runs Compose, or skip the test if this machine cannot run containers."""
    if not (shutil.which("podman") and os.geteuid() == 0):
        pytest.skip("the container's test needs Podman and root; see tests/packaging/podman.py")
    if not (_works("unshare", "--net", "true") and _works("podman", "info")):
        pytest.skip("this machine does not let Podman run containers")
    for program in (["docker", "compose"], ["docker-compose"]):
        if _works(*program, "version") and not subprocess.check_output([*program, "version", "--short"]).startswith(
            b"1."
        ):
            return program
    pytest.skip("the container's test needs Docker Compose 2 or later")


def _remove_containers(project):
    for container in _podman("ps", "--all", "--quiet", f"--filter=label=com.docker.compose.project={project}").split():
        _podman("rm", "--force", "--ignore", "--volumes", container)


def _podman(*words):
    done = subprocess.run(["podman", *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def _works(*command):
    return shutil.which(command[0]) and subprocess.run(command, capture_output=True).returncode == 0
