"""The worker catches exceptions, says so in its result, and reconnects by itself; the client counts both kinds of
failure."""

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


def ask(hosts, text):
    while True:
        try:
            request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=86400)
            if request.state in ("COMPLETE", "FAILED"):
                return request.result
        except gearman.errors.GearmanError:
            time.sleep(0.25)


def send_labels(hosts, texts):
    left = list(texts)
    for _ in range(3):
        left = [text for text in left if ask(hosts, text) != b"ok"]
    return left
