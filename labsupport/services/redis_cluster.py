"""Redis Cluster: several primaries that divide the 16,384 hash slots of the key space between them."""

from __future__ import annotations

import itertools

from labsupport.errors import LearnerError
from labsupport.services.lifecycle.node import ServiceNode, Vitals
from labsupport.services.network.discovery.redis import REDIS_CLUSTER
from labsupport.services.probes import NotYet, patient, resp
from labsupport.services.redis import Redis

SLOTS = 16384
NODE_TIMEOUT_MS = 1000  # A node that is unreachable for this long is considered to have failed.


class RedisCluster(Redis):
    """A Redis Cluster of primaries without replicas. A cluster client can start from any node's URL.

    There are no replicas to promote, so the whole cluster rejects requests while one primary is unreachable. See
    https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/.

    Args:
        nodes: The number of primaries, at least 3.
        partitions: Whether to support `partition` and `heal`.

    Raises:
        LearnerError: `nodes` is less than 3, or more than the course can start.

    >>> from labsupport import RedisCluster
    >>> with RedisCluster() as cluster:
    ...     print(cluster.owner_of("{ann}:cart") is cluster.owner_of("{ann}:orders"))
    True
    """

    no_leader = "each primary serves its own hash slots: call .owner_of(key)"

    bypass_warning = REDIS_CLUSTER

    def __init__(self, nodes: int = 3, *, partitions: bool = False) -> None:
        super().__init__(nodes, partitions=partitions)
        if nodes < 3:
            raise LearnerError(
                f"A Redis Cluster needs at least 3 primaries, not {nodes}.", do="write RedisCluster(nodes=3)"
            )

    def owner_of(self, key: str) -> ServiceNode:
        """Return the node that stores `key`, according to the assignment of slots that the cluster started with."""
        from redis.crc import key_slot

        self._must_be_ours()
        slot = key_slot(key.encode())
        return next(node for node, slots in zip(self.nodes, self._slot_ranges(), strict=True) if slot in slots)

    def _slot_ranges(self) -> list[range]:
        bounds = [SLOTS * index // self.size for index in range(self.size + 1)]
        return [range(start, stop) for start, stop in itertools.pairwise(bounds)]

    def _plan(self) -> list[ServiceNode]:
        client_ports = self._client_ports()
        bus_ports = self._draw()
        announced_bus_ports = self._fronts(bus_ports)
        nodes = []
        for index, port in enumerate(client_ports):
            settings = [
                *self._server_settings(port),
                "cluster-enabled yes",
                "cluster-config-file nodes.conf",
                f"cluster-node-timeout {NODE_TIMEOUT_MS}",
                f"cluster-port {bus_ports[index]}",
                "cluster-announce-ip 127.0.0.1",
                f"cluster-announce-bus-port {announced_bus_ports[index]}",
            ]
            node = self._node(f"redis-{index}", port, settings)
            (node._directory / "nodes.conf").write_text(self._topology(index, client_ports, announced_bus_ports))
            nodes.append(node)
        return nodes

    def _topology(self, own_index: int, client_ports: list[int], bus_ports: list[int]) -> str:
        """Return the text of one node's nodes.conf. It lists all nodes and slots, so no setup commands are needed."""
        lines = []
        for index, slots in enumerate(self._slot_ranges()):
            epoch = index + 1
            node_id = f"{epoch:040x}"
            address = f"127.0.0.1:{client_ports[index]}@{bus_ports[index]}"
            flags = "myself,master" if index == own_index else "master"
            lines.append(f"{node_id} {address} {flags} - 0 0 {epoch} connected {slots[0]}-{slots[-1]}")
        lines.append(f"vars currentEpoch {self.size} lastVoteEpoch 0")
        return "\n".join(lines) + "\n"

    def _bring_up(self) -> None:
        for node in self._nodes:
            node._launch()
        for node in self._nodes:
            self._until(patient(self._probe, node), f"{node.name} to see all slots")

    def _probe(self, node: ServiceNode, timeout_s: float) -> None:
        """Raise unless `node` is ready. It must respond, and in an intact cluster, report all hash slots as served.

        The cluster is intact if all nodes are running and there is no network partition.
        """
        with resp.connected(node.port, self.password, timeout_s) as client:
            client.ping()
            info = client.cluster("INFO")
        is_intact = not self.cuts and all(other.state == "running" for other in self._nodes)
        if is_intact and (info["cluster_state"] != "ok" or int(info["cluster_slots_ok"]) < SLOTS):
            raise NotYet(f"the cluster state is {info['cluster_state']}, with {info['cluster_slots_ok']} slots served")

    def _vitals_of(self, node: ServiceNode) -> Vitals:
        with resp.connected(node.port, self.password) as client:
            return Vitals("primary", f"cluster state {client.cluster('INFO')['cluster_state']}")
