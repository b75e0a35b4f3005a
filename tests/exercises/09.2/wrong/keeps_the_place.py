"""It resigns by going home."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader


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
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
