"""It deletes the key if it still has its own name."""

import time

from labsupport.services.etcd_client import create, delete, get, grant, keep_alive, put_if_leader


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
                if get(url, "leader") == me:
                    delete(url, "leader")
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
