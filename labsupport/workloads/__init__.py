"""Maelstrom's workloads. Each defines the requests that clients send and the property that their history must satisfy.

A workload has no threads, clocks or sockets. It generates a client's next `Step`, turns that step into requests,
interprets the replies, and checks the history. The module `clients` sends the requests, either in a simulated `World`
or to real processes.

    from labsupport.workloads import WORKLOADS, Setting
    broadcast = WORKLOADS["broadcast"](Setting(nodes=("n1", "n2", "n3")))

Source: Maelstrom's workloads (https://github.com/jepsen-io/maelstrom, doc/workloads.md) and the Jepsen workloads on
which they are based. docs/your-service.md lists the main differences.
"""

from __future__ import annotations

from labsupport.workloads import basic
from labsupport.workloads.kafka import KafkaWorkload
from labsupport.workloads.transactions import TxnListAppendWorkload, TxnRwRegisterWorkload
from labsupport.workloads.workload import Attempt, Seat, Setting, Step, Workload

WORKLOADS: dict[str, type[Workload]] = {
    workload.name: workload
    for workload in (
        basic.EchoWorkload,
        basic.UniqueIdsWorkload,
        basic.BroadcastWorkload,
        basic.GSetWorkload,
        basic.GCounterWorkload,
        basic.PnCounterWorkload,
        KafkaWorkload,
        basic.LinKvWorkload,
        TxnListAppendWorkload,
        TxnRwRegisterWorkload,
    )
}

__all__ = ["WORKLOADS", "Attempt", "Seat", "Setting", "Step", "Workload"]
