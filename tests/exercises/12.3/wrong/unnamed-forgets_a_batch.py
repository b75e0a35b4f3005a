"""Breaks “earlier failures still count”: sends all open texts in one batch; when the server dies before the last
of them is done, the failures of this batch are unknown, and those texts get a fourth try."""

import time
from collections import Counter

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    failures, left = Counter(), list(texts)
    while left:
        jobs = [{"task": "label", "data": text.encode(), "unique": None, "priority": None} for text in left]
        try:
            requests = gearman.GearmanClient(hosts).submit_multiple_jobs(jobs, poll_timeout=600)
        except gearman.errors.GearmanError:
            time.sleep(0.3)
            continue
        failures.update(text for text, request in zip(left, requests, strict=False) if request.state == "FAILED")
        left = [
            text
            for text, request in zip(left, requests, strict=False)
            if request.state != "COMPLETE" and failures[text] < 3
        ]
    return [text for text, count in failures.items() if count >= 3]
