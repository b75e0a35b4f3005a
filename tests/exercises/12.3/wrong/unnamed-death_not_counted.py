"""Counts only exceptions, which the worker reports; a text that ends the worker's process is sent again for ever."""

import time

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        try:
            label(job.data.decode())
        except Exception as error:
            return f"error: {error!r}".encode()
        return b"ok"

    while True:
        worker = gearman.GearmanWorker(hosts)
        worker.register_task(b"label", do)
        try:
            worker.work()
        except gearman.errors.GearmanError:
            worker.shutdown()
            time.sleep(0.2)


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
            if request.result == b"ok":
                break
            if request.state == "COMPLETE":
                failures += 1
        else:
            given_up.append(text)
    return given_up
