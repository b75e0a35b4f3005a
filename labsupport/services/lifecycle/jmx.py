"""Open a running JVM's management port (JMX) at first use, so that a server starts without it.

JMX lets a client run code in the server, so the port is on loopback and requires a password. See
https://docs.oracle.com/en/java/javase/17/management/monitoring-and-management-using-jmx-technology.html.
"""

from __future__ import annotations

import secrets
import subprocess
from pathlib import Path

from labsupport.errors import ServiceError
from labsupport.files import locked
from labsupport.services.lifecycle.node import environment
from labsupport.services.lifecycle.records import NodeRecord
from labsupport.services.network import ports

USER = "lab"
PASSWORD_FILE = "jmx.password"
SERVER_OPTION = f"-Djava.rmi.server.hostname={ports.HOST}"  # The server tells its clients to connect to this address.
# A Java runtime has this module even if it lacks the program jcmd.
JCMD = ("-Dsun.tools.attach.attachTimeout=60000", "-m", "jdk.jcmd/sun.tools.jcmd.JCmd")


def port_of(node: NodeRecord, java: list[str]) -> int:
    """Return a running node's JMX port. `java` is the command that starts a JVM."""
    directory = Path(node.directory)
    port_file = directory / f"jmx-{node.pid}.port"  # A restarted node has another PID, and no open port.
    with locked(directory):
        if port_file.exists() and not ports.is_free(port := int(port_file.read_text())):
            return port
        [port] = ports.draw(1)
        try:
            port_file.write_text(str(port))  # The port may open even if the user interrupts this process.
            _open(node, java, port)
        finally:
            ports.give_back([port])
    return port


def _open(node: NodeRecord, java: list[str], port: int) -> None:
    directory = Path(node.directory)
    files = {
        PASSWORD_FILE: f"{USER} {secrets.token_hex(16)}\n",
        "jmx.access": f"{USER} readwrite\n",
        # The JVM would otherwise replace the password with its hash, but the client reads the same file.
        "jmx.properties": "com.sun.management.jmxremote.password.toHashes=false\n",
    }
    for name, content in files.items():
        (directory / name).touch(mode=0o600)
        (directory / name).write_text(content)
    settings = {  # The paths are relative to the server's working directory.
        "config.file": "jmx.properties",
        "jmxremote.host": ports.HOST,
        "jmxremote.port": port,
        "jmxremote.rmi.port": port,
        "jmxremote.ssl": "false",
        "jmxremote.authenticate": "true",
        "jmxremote.password.file": PASSWORD_FILE,
        "jmxremote.access.file": "jmx.access",
    }
    command = [*java, *JCMD, str(node.pid), "ManagementAgent.start"]
    command += [f"{name}={value}" for name, value in settings.items()]
    result = subprocess.run(
        command, env=environment(directory), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    if ports.is_free(port):
        raise ServiceError(
            f"{node.name} did not open its JMX port.",
            cause=" ".join((result.stdout + result.stderr).splitlines()[:3]),
            do="try again, or restart the node",
        )
