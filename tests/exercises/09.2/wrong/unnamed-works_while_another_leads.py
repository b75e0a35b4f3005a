"""Calls work whoever leads, and only its writes depend on the place."""

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        while keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                revoke(url, lease)
                return
            if not token or not put_if_leader(url, "schedule", schedule, "leader", token):
                break
