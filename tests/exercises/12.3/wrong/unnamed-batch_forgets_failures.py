"""Sends rounds of all texts and repeats a round in which the server dies: that round's failures are forgotten, so
there are more than three tries."""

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
    left, rounds = list(texts), 0
    while left and rounds < 3:
        jobs = [{"task": "label", "data": text.encode()} for text in left]
        try:
            requests = gearman.GearmanClient(hosts).submit_multiple_jobs(jobs, poll_timeout=600)
        except gearman.errors.GearmanError:
            time.sleep(0.2)
            continue
        left = [text for text, request in zip(left, requests) if request.state != "COMPLETE"]
        rounds += 1
    return left
