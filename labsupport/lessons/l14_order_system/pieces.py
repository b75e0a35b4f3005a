"""Minimal versions of the components that the order system takes from earlier lessons.

    pay(store, broker, order)       records a payment; written by the learner        exercise 14.1
    relay(store, broker)            publishes the outbox; written by the learner     exercise 14.1
    lead(store, me, work)           runs `work` while this scheduler is the leader   lesson 09
    pack(store, message)            packs one parcel for each distinct event ID      lessons 08 and 12

The system uses these keys in etcd:

    orders/ORDER        every write to this key charges the customer
    seen/ID             the packer's deduplication record for an event
    parcels/ORDER/ID    a packed parcel
    leader, schedule    the current leader, and the value that only the leader may write
"""

from __future__ import annotations

import json
import reprlib
import time
import uuid
from collections.abc import Callable

from labsupport.errors import LearnerError
from labsupport.services.etcd_arguments import require_string
from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, write_new

QUEUE = "pack"  # The packer consumes events from this durable queue.
LEASE_S = 2


def lead(store: str, me: str, work: Callable[[], str]) -> None:
    """Campaign for leadership forever. While leading, call `work` repeatedly and write its result to `schedule`.

    Every write carries the fencing token, so etcd rejects the write of a scheduler that has lost its lease. That
    scheduler then campaigns again. The call ends only if `work` or a request to etcd raises an exception.

    Args:
        store: The address of an etcd node.
        me: This scheduler's name, which is the value of the key `leader` while it leads.
        work: A function without arguments that returns the new schedule as a string. The lease is renewed only between
            calls, so a call must take less than the lease's two seconds.

    Raises:
        LearnerError: An argument is invalid.
        OSError: The connection broke, a request timed out, or etcd returned an error.

    >>> from labsupport import Etcd
    >>> from labsupport.services.etcd_client import get
    >>> from labsupport.lessons.l14_order_system.pieces import lead
    >>> server = Etcd().start(external=False)
    >>> def work():
    ...     if get(server.url, "schedule") is not None:
    ...         raise RuntimeError("shutting down")
    ...     return "backup at 3"
    >>> lead(server.url, "ann", work)
    Traceback (most recent call last):
    RuntimeError: shutting down
    >>> get(server.url, "schedule")
    'backup at 3'
    >>> server.stop()
    """
    require_string(me, "scheduler's name")
    if not callable(work):
        raise LearnerError(
            f"lead needs a function as its argument `work`, but it was given {reprlib.repr(work)}.",
            cause="the function was called instead of being passed",
            do="write lead(store, me, work), without parentheses after `work`",
        )
    while True:
        lease = grant(store, LEASE_S)
        token = create(store, "leader", me, lease)
        if token is None:
            time.sleep(0.1)
            continue
        while keep_alive(store, lease):
            schedule = work()
            if not isinstance(schedule, str):
                raise LearnerError(
                    f"work() must return the new schedule as a string, but it returned {reprlib.repr(schedule)}.",
                    do="end the function with a `return` statement whose value is a string",
                )
            if not put_if_leader(store, "schedule", schedule, "leader", token):
                break


def pack(store: str, message: bytes) -> None:
    """Pack a parcel unless the event's ID has been seen before. An event without an ID is always treated as new.

    Args:
        store: The URL of etcd.
        message: The event as JSON.

    >>> from labsupport import Etcd
    >>> from labsupport.services.etcd_client import read
    >>> from labsupport.lessons.l14_order_system.pieces import pack
    >>> server = Etcd().start(external=False)
    >>> pack(server.url, b'{"id": "e1", "order": "o1"}')
    >>> read(server.url, "parcels/")[0]
    {'parcels/o1/e1': 'packed'}
    >>> server.stop()
    """
    event = json.loads(message)
    event_id = event.get("id", uuid.uuid4())
    write_new(store, {f"seen/{event_id}": "", f"parcels/{event['order']}/{event_id}": "packed"})
