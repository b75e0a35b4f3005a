"""Retries only errors that the worker reports, and takes FAILED for the server's last word: a text that kills
its worker once is given up without its three tries."""

import time

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        try:
            label(job.data.decode())
        except Exception:
            return b"error"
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
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)
            except gearman.errors.GearmanError:
                time.sleep(0.2)
                continue
            if request.result == b"printed":
                break
            if request.state == "FAILED":
                failures = 3
            elif request.result == b"error":
                failures += 1
        else:
            given_up.append(text)
    return given_up
