"""Sends all texts at once and reads the outcomes only when the round is over: failures of a round in which the
server dies are not counted, so those texts get more than three tries."""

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
    failures, todo = dict.fromkeys(texts, 0), list(texts)
    while todo:
        jobs = [{"task": "label", "data": text.encode()} for text in todo]
        try:
            requests = gearman.GearmanClient(hosts).submit_multiple_jobs(jobs, poll_timeout=600)
        except gearman.errors.GearmanError:
            time.sleep(0.2)
            continue
        for text, request in zip(todo, requests):
            failures[text] += request.state == "FAILED"
        todo = [text for text, request in zip(todo, requests) if request.state != "COMPLETE" and failures[text] < 3]
    return [text for text in failures if failures[text] == 3]
