"""Breaks “a leader who is well keeps the place”: who has waited for four seconds takes the leader for dead and
deletes its key."""

import time

from labsupport.services.etcd_client import create, delete, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        waited = 0
        while True:
            lease = grant(url, 2)
            token = create(url, "leader", me, lease)
            if token:
                break
            time.sleep(0.2)
            waited += 0.2
            if waited > 4:  # a dead leader must not block the place
                delete(url, "leader")
                waited = 0
        while keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", text, "leader", token):
                break
