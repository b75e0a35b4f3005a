"""One text after the other; only FAILED counts as a try, and a server that is gone is asked again."""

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
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)
            except gearman.errors.GearmanError:
                time.sleep(0.2)
                continue
            if request.state == "COMPLETE":
                break
            if request.state == "FAILED":
                failures += 1
        else:
            given_up.append(text)
    return given_up
