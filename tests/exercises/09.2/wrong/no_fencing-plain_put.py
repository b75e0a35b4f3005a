"""Writes without its token, so a leader that froze in its work overwrites the new one's schedule."""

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
            put(url, "schedule", text)
        revoke(url, lease)
        time.sleep(0.2)
