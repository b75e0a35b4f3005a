"""Makes a text of the bytes by str()."""

import time

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        label(str(job.data))
        return b""

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    client, given_up = gearman.GearmanClient(hosts), []
    for text in texts:
        state, failed = "", 0
        while state != "COMPLETE" and failed < 3:
            try:
                state = client.submit_job("label", text.encode(), poll_timeout=600).state
                failed += state == "FAILED"
            except gearman.errors.GearmanError:
                time.sleep(0.2)
        if state != "COMPLETE":
            given_up.append(text)
    return given_up
