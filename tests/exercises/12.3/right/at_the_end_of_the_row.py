"""A text that has failed goes to the end of the row, with its number of failures; a text that met no server stays
in front. One client for all, which is allowed to connect again after a second."""

import time
from collections import deque

import gearman
from gearman.errors import GearmanError


def label_worker(hosts, label):
    def on_job(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    row = deque((text, 0) for text in texts)
    client, lost = gearman.GearmanClient(hosts), []
    while row:
        text, failures = row[0]
        try:
            request = client.submit_job("label", text.encode("utf-8"), poll_timeout=600)
        except GearmanError:
            time.sleep(1.1)
            continue
        if request.state == "COMPLETE":
            row.popleft()
        elif request.state == "FAILED":
            row.popleft()
            if failures == 2:
                lost.append(text)
            else:
                row.append((text, failures + 1))
    client.shutdown()
    return lost
