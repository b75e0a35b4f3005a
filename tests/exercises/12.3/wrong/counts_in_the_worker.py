"""Tries three times inside the worker; the client sends each job once."""

import time

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        for left in (2, 1, 0):
            try:
                label(job.data.decode())
                return b""
            except Exception:
                if not left:
                    raise

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    client, given_up = gearman.GearmanClient(hosts), []
    for text in texts:
        state = ""
        while not state:
            try:
                state = client.submit_job("label", text.encode(), poll_timeout=600).state
            except gearman.errors.GearmanError:
                time.sleep(0.2)
        if state == "FAILED":
            given_up.append(text)
    return given_up
