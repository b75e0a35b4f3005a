"""Renews and then writes unfenced; frozen between the two, it overwrites the new leader's schedule."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not keep_alive(url, lease):
                break
            put(url, "schedule", text)
        revoke(url, lease)
        time.sleep(0.2)
