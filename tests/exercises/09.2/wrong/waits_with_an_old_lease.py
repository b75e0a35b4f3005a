"""One lease, and then it waits for the place."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, 2)
        while not (token := create(url, "leader", me, lease)):
            time.sleep(0.1)
        while keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
