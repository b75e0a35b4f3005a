"""Keeps a schedule that the store has refused, and writes it first when it leads again, so that no
work is lost. By then it is older than what others wrote in between; breaks 'nothing that an old
leader does touches the schedule of the new one'."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    unwritten = []
    while True:
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        if token is None:
            time.sleep(0.1)
            continue
        while keep_alive(url, lease):
            if not unwritten:
                schedule = work()
                if schedule is None:
                    revoke(url, lease)
                    return
                unwritten.append(schedule)
            if not put_if_leader(url, "schedule", unwritten[0], "leader", token):
                break
            unwritten.clear()
