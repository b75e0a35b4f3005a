"""Looks whether the place is free, and does not look whether it got it."""

import time

from labsupport.services.etcd_client import create, get, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        while get(url, "leader"):
            time.sleep(0.1)
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                revoke(url, lease)
                return
            put_if_leader(url, "schedule", schedule, "leader", token)
