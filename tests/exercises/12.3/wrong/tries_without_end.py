"""Sends a job again until it is done."""

import time

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        label(job.data.decode())
        return b""

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    client, given_up = gearman.GearmanClient(hosts), []
    for text in texts:
        state = ""
        while state != "COMPLETE":
            try:
                state = client.submit_job("label", text.encode(), poll_timeout=600).state
            except gearman.errors.GearmanError:
                time.sleep(0.2)
    return given_up
