"""Never calls keep_alive, so a leader who is well loses the place every two seconds."""

import time

from labsupport.lessons.l09_leader_election.leases import create, grant, put_if, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token:
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if(url, "schedule", text, "leader", token):
                break
        revoke(url, lease)
        time.sleep(0.2)
