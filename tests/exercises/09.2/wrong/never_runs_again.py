"""It runs for the place once, and ends when it has lost it."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    token = None
    while not token:
        time.sleep(0.1)
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
    while keep_alive(url, lease):
        schedule = work()
        if schedule is None:
            break
        put_if_leader(url, "schedule", schedule, "leader", token)
    revoke(url, lease)
