"""Sends everything as background jobs, which is quick."""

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
        request = client.submit_job("label", text.encode(), background=True, poll_timeout=60)
        if request.state != "CREATED":
            given_up.append(text)
    return given_up
