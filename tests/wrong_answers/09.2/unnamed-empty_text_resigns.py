"""Takes an empty schedule for the order to resign."""

import time

from labsupport.lessons.l09_leader_election.leases import create, grant, keep_alive, put_if, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if not text:
                revoke(url, lease)
                return
            if not put_if(url, "schedule", text, "leader", token):
                break
        revoke(url, lease)
        time.sleep(0.2)
