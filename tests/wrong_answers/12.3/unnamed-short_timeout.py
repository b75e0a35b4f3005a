"""Waits two seconds for a job and counts no answer as a failure: with a slow label or a late worker a text is
sent again, or given up although it has not failed three times."""

import time

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def send_labels(hosts, texts):
    given_up = []
    for text in texts:
        failures = 0
        while failures < 3:
            try:
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=2)
            except gearman.errors.GearmanError:
                time.sleep(0.2)
                continue
            if request.state == "COMPLETE":
                break
            failures += 1
        else:
            given_up.append(text)
    return given_up
