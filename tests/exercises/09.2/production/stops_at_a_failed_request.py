"""Lets connection errors propagate, so a failover of etcd ends every candidate."""

import time

from labsupport.services.etcd_client import (
    create,
    grant,
    keep_alive,
    put_if_leader,
    revoke,
)


def lead(url, me, work):
    """Campaign for leadership, and write the results of work() while this process is the leader."""
    while True:
        # Each attempt uses a new lease, because the previous one may have expired.
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        if token is None:
            time.sleep(0.1)
            continue

        while keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                # Revoking our own lease cannot delete the key of a newer leader.
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
