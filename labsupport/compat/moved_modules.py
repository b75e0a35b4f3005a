"""Keep the old import paths of modules that have moved.

Importing an old path returns the very module that lives at the new path, so both names share their classes and state.
`labsupport/__init__.py` imports this file, so Pythons that are too old for the course must be able to parse it.
"""

import importlib
import importlib.util
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, Optional

# The old and the new path of each module, without the leading "labsupport.".
NEW_PATH_OF = {
    "checks.child": "observe.child",
    "checks.node_child": "observe.child.nodes",
    "checks.peer": "observe.child.peer",
    "checks.record": "observe.record",
    "checks.wire": "observe.wiretap",
    "checks.wiretap": "observe.wiretap",
    "faults": "node.faults",
    "history": "node.history",
    "lessons.l07_key_value.counter": "lessons.l07_key_value.checks.counter",
    "lessons.l08_stores.arguments": "services.etcd_arguments",
    "lessons.l08_stores.etcd": "services.etcd_client",
    "lessons.l09_leader_election.leases": "services.etcd_client",
    "lessons.l19_time.demo": "sim.demo",
    "messages": "node.messages",
    "nemesis": "node.nemesis",
    "processes.code_pickler": "copying.code_pickler",
    "processes.own_modules": "copying.own_modules",
    "processes.packing": "copying.packing",
    "processes.rebuilding": "copying.rebuilding",
    "processes.reducers": "copying.reducers",
    "search": "sim.explore",
    "sim.properties": "sim.core",
    "spacetime": "node.spacetime",
    "trace": "node.trace",
    "grading.assembly.slicing": "slicing",
    "grading.release": "publish.release",
    "services.base": "services.lifecycle.base",
    "services.cluster_state": "services.lifecycle.cluster_state",
    "services.diagnosis": "services.lifecycle.diagnosis",
    "services.display": "services.lifecycle.display",
    "services.external": "services.lifecycle.external",
    "services.jars": "services.install.jars",
    "services.java": "services.install.java",
    "services.jvm": "services.lifecycle.jvm",
    "services.lifecycle.notebook_errors": "notebook.error_advice",
    "services.node": "services.lifecycle.node",
    "services.notebook_errors": "notebook.error_advice",
    "services.partitions": "services.lifecycle.partitions",
    "services.pins": "services.install.pins",
    "services.polling": "services.lifecycle.polling",
    "services.ports": "services.network.ports",
    "services.prefetch": "services.commands.prefetch",
    "services.proxy": "services.network.proxy",
    "services.registry": "services.lifecycle.registry",
    "services.relay": "services.network.relay",
    "services.up": "services.commands.up",
    "services.wire": "services.probes",
    "view.assignment": "view.charts.assignment",
    "view.by_hand": "view.panels.by_hand",
    "view.cluster_map": "view.panels.cluster_map",
    "view.hash_ring": "view.diagrams.hash_ring",
    "view.history_picture": "view.diagrams.history_picture",
    "view.latencies": "view.charts.latencies",
    "view.live": "view.panels.live",
    "view.live_chart": "view.charts.live_chart",
    "view.live_picture": "view.charts.live_picture",
    "view.logs": "view.diagrams.logs",
    "view.network_picture": "view.panels.network_picture",
    "view.node_states": "view.panels.node_states",
    "view.panel": "view.panels.panel",
    "view.panel_targets": "view.panels.panel_targets",
    "view.spacetime_facts": "view.spacetime.facts",
    "view.spacetime_picture": "view.spacetime.picture",
    "view.spacetime_svg": "view.spacetime.svg",
    "view.time_series": "view.charts.time_series",
    "view.waterfall": "view.diagrams.waterfall",
}
PREFIX = "labsupport."


class _MovedModuleImporter:
    """An import finder and loader for the paths in `NEW_PATH_OF`, and for the modules in a package that has moved."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Optional[ModuleSpec]:
        if name.startswith(PREFIX) and current_path(name) != name and importlib.util.find_spec(current_path(name)):
            return ModuleSpec(name, self)  # type: ignore[arg-type]
        return None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        # The import system returns whatever is in sys.modules afterwards, so the empty placeholder is discarded.
        sys.modules[module.__name__] = importlib.import_module(current_path(module.__name__))


def current_path(path: str) -> str:
    """Return the present dotted name of a module, or of a name in a module, given any name that it has had."""
    for old, new in NEW_PATH_OF.items():
        if (path + ".").startswith(PREFIX + old + "."):
            return PREFIX + new + path[len(PREFIX + old) :]
    return path


def install() -> None:
    """Make the old paths importable."""
    # This finder goes first. Otherwise the submodules of a moved package would be loaded twice, once under each name.
    sys.meta_path.insert(0, _MovedModuleImporter())
