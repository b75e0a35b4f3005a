"""It stops as soon as its lease cannot be kept alive, and writes without a condition."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        if not token:
            time.sleep(0.1)
            continue
        while keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                revoke(url, lease)
                return
            put(url, "schedule", schedule)
