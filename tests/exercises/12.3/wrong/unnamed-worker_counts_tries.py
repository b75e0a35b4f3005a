"""The worker retries exceptions and the sender retries deaths, each up to three: a text that first raises and
then kills its worker gets more than three tries."""

import time

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        for _ in range(3):
            try:
                label(job.data.decode())
                return b"printed"
            except Exception:
                pass
        return b"given up"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def send_labels(hosts, texts):
    given_up = []
    for text in texts:
        failures = 0
        while failures < 3:
            try:
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)
            except gearman.errors.GearmanError:
                time.sleep(0.2)
                continue
            if request.state == "COMPLETE":
                if request.result == b"given up":
                    given_up.append(text)
                break
            if request.state == "FAILED":
                failures += 1
        else:
            given_up.append(text)
    return given_up
