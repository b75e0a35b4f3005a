"""It looks whose place it is right before it writes."""

import time

from labsupport.services.etcd_client import create, get, grant, keep_alive, put, revoke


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
            if get(url, "leader") != me:
                break
            put(url, "schedule", schedule)
