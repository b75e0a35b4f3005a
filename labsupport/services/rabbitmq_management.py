"""Enable RabbitMQ's management plugin in a running broker, so that only a learner who opens its page pays for it.

See https://www.rabbitmq.com/docs/management.
"""

from __future__ import annotations

import contextlib
from pathlib import Path

from labsupport.errors import ServiceError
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
# A plugin that starts late has its feature flags off, and the page would warn about an unfinished upgrade.
ENABLE_FLAGS = """
[rabbit_feature_flags:enable(Name) ||
    {Name, #{provided_by := App}} <- maps:to_list(rabbit_feature_flags:list(disabled, stable)), App =/= rabbit]
"""
FLAGS_TIMEOUT_S = 20.0


def page_of(server: ServerRecord) -> tuple[NodeRecord, int]:
    """Return a running node, and the loopback port of its management page.

    Raises:
        ServiceError: No node is running, or the plugin did not start.
    """
    with locked(Path(server.directory, "management.lock")):
        nodes = server.running()
        if without_plugin := [node for node in nodes if not Path(node.directory, PORT_FILE).exists()]:
            for node in without_plugin:  # Each node collects its own statistics.
                _enable(server, node)
            with contextlib.suppress(ServiceError):  # This needs all nodes, and the page also works without it.
                _ask(server, nodes[0], ENABLE_FLAGS, FLAGS_TIMEOUT_S)
        return nodes[0], int(Path(nodes[0].directory, PORT_FILE).read_text())


def _ask(server: ServerRecord, node: NodeRecord, expression: str, timeout_s: float) -> None:
    distribution_port = int(server.details[node.name])
    erlang.ask(server.details["erlang"], Path(node.directory), distribution_port, expression, timeout_s=timeout_s)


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
    _ask(server, node, ENABLE.replace("SETTINGS", settings), ENABLE_TIMEOUT_S)
    pending.rename(directory / PORT_FILE)
