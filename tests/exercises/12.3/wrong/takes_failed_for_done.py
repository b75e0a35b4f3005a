"""Waits for each job's end, and takes it for done: nothing was raised."""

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
        for _ in range(3):
            try:
                client.submit_job("label", text.encode(), poll_timeout=600)
                break
            except gearman.errors.GearmanError:
                time.sleep(1)
        else:
            given_up.append(text)
    return given_up
