"""Compares its token with that of the schedule, not of the place, so that every write is refused."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        if token is None:
            revoke(url, lease)
            time.sleep(0.1)
            continue
        while keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", text, "schedule", token):
                break
        revoke(url, lease)
