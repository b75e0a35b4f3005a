"""It runs for the place again whenever it has lost it, and does nothing to keep it."""

import time

from labsupport.services.etcd_client import create, grant, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        if not token:
            time.sleep(0.1)
            continue
        while True:
            schedule = work()
            if schedule is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
