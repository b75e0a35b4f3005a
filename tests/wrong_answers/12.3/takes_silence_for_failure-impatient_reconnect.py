"""Asks a dead server only five times within half a second, then gives the text up without its three tries."""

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
        failures = outages = 0
        while failures < 3 and outages < 5:
            try:
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)
            except gearman.errors.GearmanError:
                outages += 1
                time.sleep(0.1)
                continue
            if request.state == "COMPLETE":
                break
            if request.state == "FAILED":
                failures += 1
        else:
            given_up.append(text)
    return given_up
