"""Enable RabbitMQ's management plugin in a running broker, so that only a learner who opens its page pays for it.

See https://www.rabbitmq.com/docs/management.
"""

from __future__ import annotations

from pathlib import Path

from labsupport.files import locked, write_atomically
from labsupport.services import erlang
from labsupport.services.lifecycle.records import NodeRecord, ServerRecord
from labsupport.services.network import ports

PLUGIN = "rabbitmq_management"
PORT_FILE = "management.port"
ENABLE_TIMEOUT_S = 120.0
# `rabbitmq-plugins enable` makes the second call, after it has changed the file that lists the enabled plugins.
ENABLE = """
application:set_env(SETTINGS, [{persistent, true}]),
{ok, _, _} = rabbit_plugins:ensure(rabbit_plugins:enabled_plugins_file()), ok
"""


def page_of(server: ServerRecord) -> tuple[NodeRecord, int]:
    """Return a running node, and the loopback port of its management page.

    Raises:
        ServiceError: No node is running, or the plugin did not start.
    """
    with locked(Path(server.directory, "management.lock")):
        nodes = server.running()
        for node in nodes:  # Each node collects its own statistics.
            if not Path(node.directory, PORT_FILE).exists():
                _enable(server, node)
        return nodes[0], int(Path(nodes[0].directory, PORT_FILE).read_text())


def _enable(server: ServerRecord, node: NodeRecord) -> None:
    directory = Path(node.directory)
    for application in erlang.needed_applications(Path(server.details["home"], "plugins"), PLUGIN):
        link = directory.parent / "plugins" / application.name
        if not link.exists():
            link.symlink_to(application)
    # An attempt that timed out may still start the listener, so the next one must use the same port.
    pending = directory / f"{PORT_FILE}.pending"
    if not pending.exists():
        pending.write_text(str(ports.draw(1)[0]))  # The port stays reserved, because the node may restart.
    settings = f'[{{{PLUGIN}, [{{tcp_config, [{{ip, "{ports.HOST}"}}, {{port, {pending.read_text()}}}]}}]}}]'
    configuration = directory / "etc" / "rabbitmq"
    configuration.mkdir(parents=True, exist_ok=True)
    # Write the address first. A node that restarted without it would listen on every network interface.
    write_atomically(configuration / "advanced.config", f"{settings}.\n", durable=False)
    write_atomically(configuration / "enabled_plugins", f"[{PLUGIN}].\n", durable=False)
    expression = ENABLE.replace("SETTINGS", settings)
    distribution_port = int(server.details[node.name])
    erlang.ask(server.details["erlang"], directory, distribution_port, expression, timeout_s=ENABLE_TIMEOUT_S)
    pending.rename(directory / PORT_FILE)
