"""A thread keeps the lease alive, as work could take long one day."""

import threading
import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def keep(url, lease, over):
    while not over.wait(0.5):
        if not keep_alive(url, lease):
            over.set()


def lead(url, me, work):
    while True:
        lease, over = grant(url, 2), threading.Event()
        threading.Thread(target=keep, args=(url, lease, over), daemon=True).start()
        token = create(url, "leader", me, lease)
        try:
            while token and not over.is_set():
                text = work()
                if text is None:
                    return
                if not put_if_leader(url, "schedule", text, "leader", token):
                    break
        finally:
            over.set()
            revoke(url, lease)
        time.sleep(0.1)
