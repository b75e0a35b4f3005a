"""Describe the incident of lesson 09, in which schedulers elect a leader with an etcd lease."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport.incidents import backend
from labsupport.incidents.scenario import FAILOVER_S, TRIGGER_STEP, Cause, Fault, ProgramSpec, Scenario, write_address
from labsupport.services import etcd_client
from labsupport.services.etcd import Etcd
from labsupport.services.lifecycle.polling import poll_until

MEMBERS = 3
LEADER_KEY = "scheduler/leader"
LARGE_ORDER_ITEMS = 700
SETUP_TIMEOUT_S = 60.0

SETTINGS = '''\
"""The settings of all schedulers."""

import addresses

ETCD_MEMBERS = addresses.ETCD
ETCD_URL = ETCD_MEMBERS[{member}]

LEADER_KEY = "{leader_key}"
LEASE_TTL_S = {ttl_s}
POLL_INTERVAL_S = {poll_interval_s}
RETRY_DELAY_S = {retry_delay_s}
'''

NO_LEASE = Cause(
    name="leader key without a lease",
    story="During maintenance, an operator wrote the leader key with `etcdctl put`, which attaches no lease. The key "
    "could never expire, so no scheduler could win an election.",
    evidence=(
        "Every scheduler was on standby, including the one that the key named. A hung leader would have logged its "
        "election.",
        "`etcdctl get scheduler/leader -w fields` showed `Lease` as 0, and the key's revision never changed.",
        "No request failed, which rules out a problem in the etcd cluster.",
    ),
    repair="Check that every scheduler's log ends with `on standby`, and then run `etcdctl del scheduler/leader`.",
    report="https://github.com/projectcalico/felix/issues/696",
)
SHORT_LEASE = Cause(
    name="lease expires during work",
    story="The leader renews its lease only between orders, and a large order takes longer than the TTL. Each leader "
    "lost its lease during that order and discarded the work, and its successor began the same order.",
    evidence=(
        "The leadership kept moving, with a higher token each time.",
        "Every leader logged the same large order, and `no longer the leader` a few seconds later.",
        "No token was rejected and no request failed, so neither the backend nor etcd was at fault.",
    ),
    repair="Renew the lease during the work, for example from another thread. Raising `LEASE_TTL_S` works too, but it "
    "slows down every failover.",
    report="https://github.com/tikv/pd/pull/475",
)
ISOLATED = Cause(
    name="isolated etcd member",
    story="A network partition separated one etcd member from the other two. The cluster still had a quorum, but the "
    "schedulers knew only the address of the isolated member.",
    evidence=(
        "The schedulers' requests failed, and no scheduler was ever elected or on standby.",
        "`etcdctl endpoint health` reported two healthy members, which rules out a lost quorum.",
        "The unhealthy member was the one in `ETCD_URL`. Its process was running, but it had no leader.",
    ),
    repair="Point `ETCD_URL` at a healthy member, and restart the schedulers. A lasting repair tries the next member "
    "after every error.",
    report="https://github.com/kubernetes/kubernetes/issues/72796",
)
TOKENS = Cause(
    name="tokens went backward",
    story="The etcd cluster had been rebuilt, so its revisions began again at 1. The backend still remembered a token "
    "from the old cluster, and rejected every new leader as outdated.",
    evidence=(
        "The backend rejected each leader's first write, immediately after its election. A paused leader is rejected "
        "only once, and its successor succeeds.",
        "The number in highest_token.txt was far above etcd's current revision, so this cluster cannot have issued it.",
    ),
    repair="Reset highest_token.txt to 0. No leader from the old cluster may still be running, or its high token would "
    "lock out the new leaders again. Adding a constant larger than the stored token to every token also works. Recent "
    "versions of etcd can prevent this when you restore a backup, with `etcdutl snapshot restore --bump-revision`.",
    report="https://github.com/etcd-io/etcd/issues/16028",
)


class Election(Scenario):
    """Three schedulers and a cluster of three etcd members."""

    lesson = "09"
    description = (
        "The web shop stores each order in a three-member etcd cluster, under `orders/`. The schedulers elect a leader "
        "with the key `scheduler/leader`. The leader completes each order and deletes its key. The backend checks the "
        "leader's fencing token, which is the revision at which it created the leader key. The backend keeps the "
        "highest token in highest_token.txt, which you can edit."
    )
    requirements = (
        "One scheduler holds `scheduler/leader` with a lease, and only that scheduler works.",
        "A healthy leader renews its lease and stays the leader, even if a standby restarts.",
        "If the leader pauses, another scheduler takes over, and the backend rejects the old leader's writes.",
        "No program lowers the backend's highest token.",
    )
    tools = (
        "etcdctl endpoint health\n"
        "etcdctl endpoint status -w table\n"
        "etcdctl get scheduler/leader -w fields\n"
        "# IS LEADER is about etcd's own Raft leader. To choose a member, add --endpoints=URL."
    )
    programs = tuple(ProgramSpec(f"scheduler-{number}", "scheduler.py") for number in (1, 2, 3))
    causes = (NO_LEASE, SHORT_LEASE, ISOLATED, TOKENS)
    candidates = {  # noqa: RUF012
        NO_LEASE.name: "The leader key never expires, and no running scheduler owns it.",
        SHORT_LEASE.name: "Each leader loses its lease before it finishes an order.",
        ISOLATED.name: "The schedulers use a member that cannot reach the majority.",
        TOKENS.name: "New leaders get lower fencing tokens than an earlier leader had.",
        "lost quorum": "Most of etcd's members are down or cannot reach each other.",
        "hung leader": "The leader keeps renewing its lease, but does no work.",
        "split brain": "Two schedulers lead at once, and undo each other's work.",
    }
    stall_s = 6.0
    faults = (Fault.LEADER_PAUSE,)
    loss_advice = "Delete an order's key only after the order is complete, so that the next leader can find it."
    stall_advice = (
        "No scheduler can take over until the leader key expires. Attach it to a lease with a TTL of at most "
        f"{FAILOVER_S:g} s, and renew the lease during long work."
    )
    _member = 0  # This is the index of the member that receives the orders.

    @property
    def url(self) -> str:
        """The address of a member that is not isolated."""
        return self.server.urls[self._member]

    def new_server(self) -> Etcd:
        return Etcd(nodes=MEMBERS, partitions=True)

    def set_up(self, folder: Path, state: Path, ports: Mapping[str, int]) -> None:
        choose = self.random.choice
        member = choose(range(MEMBERS))
        self._member = (member + 1) % MEMBERS
        settings = SETTINGS.format(
            member=member,
            leader_key=LEADER_KEY,
            ttl_s=2 if self.cause is SHORT_LEASE else choose([2, 2, 3]),
            poll_interval_s=choose([0.4, 0.5, 0.6]),
            retry_delay_s=choose([1.0, 1.2, 1.5]),
        )
        (folder / "settings.py").write_text(settings, "utf-8")
        write_address(folder, "ETCD", self.server.urls)
        highest_token = self.random.randint(4_000_000, 9_000_000) if self.cause is TOKENS else 0
        (folder / backend.TOKEN_FILE).write_text(f"{highest_token}\n", "utf-8")
        if self.cause is ISOLATED:
            self.server.partition([[self.server.nodes[member]]])
        # This write also waits for the election that the partition may have caused.
        key = LEADER_KEY if self.cause is NO_LEASE else "scheduler/last-maintenance-by"
        value = choose(self.programs).name if self.cause is NO_LEASE else "ann"
        poll_until(
            lambda: etcd_client.put(self.url, key, value),
            what="etcd to accept a write",
            timeout_s=SETUP_TIMEOUT_S,
            check_alive=lambda: None,
            do="try again when the machine is less busy",
        )

    def order(self, number: int, step: int | None) -> backend.Order:
        order = super().order(number, step)
        if self.cause is SHORT_LEASE and step == TRIGGER_STEP:
            order["items"] = LARGE_ORDER_ITEMS
        return order

    def submit(self, order: backend.Order, number: int, step: int | None) -> None:
        try:
            etcd_client.put(self.url, f"orders/{order['id']}", json.dumps(order))
        except OSError:
            self._member = (self._member + 1) % MEMBERS
            raise
