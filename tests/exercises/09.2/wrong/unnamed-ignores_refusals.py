"""Ignores what keep_alive and put_if_leader say: once deposed it works on for ever and never runs again."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token:
            keep_alive(url, lease)
            text = work()
            if text is None:
                revoke(url, lease)
                return
            put_if_leader(url, "schedule", text, "leader", token)
        revoke(url, lease)
        time.sleep(0.2)
