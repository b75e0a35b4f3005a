"""The worker answers ok or error and reconnects by itself; the sender, with one client, puts a failed text at
the back of a queue, together with the tries that it has left."""

import time
from collections import deque

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        try:
            label(job.data.decode())
        except Exception:
            return b"error"
        return b"ok"

    while True:
        worker = gearman.GearmanWorker(hosts)
        worker.register_task(b"label", do)
        try:
            worker.work()
        except Exception:  # the server has gone, perhaps in the middle of a job
            worker.shutdown()
            time.sleep(0.3)


def send_labels(hosts, texts):
    client = gearman.GearmanClient(hosts)
    waiting, given_up = deque((text, 3) for text in texts), []
    while waiting:
        text, left = waiting.popleft()
        try:
            request = client.submit_job("label", text.encode(), poll_timeout=600)
        except gearman.errors.GearmanError:
            client.shutdown()
            waiting.append((text, left))
            time.sleep(0.5)
            continue
        if request.result == b"ok":
            continue
        if request.complete:
            left -= 1
        if left:
            waiting.append((text, left))
        else:
            given_up.append(text)
    client.shutdown()
    return given_up
