import time

from labsupport.services.etcd_client import create, delete, get, grant, keep_alive, put, put_if_leader, revoke


def lead(url, me, work):
    """Campaign for leadership, and write the results of work() while this process is the leader."""
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token is not None and keep_alive(url, lease):
            schedule = work()
            if schedule is None:
                return
            if not put_if_leader(url, "schedule", schedule, "leader", token):
                break
        time.sleep(0.1)
