"""Looks at the number of tries, not at the outcome: a text that is printed at its third try is in the list."""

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
        tries, state = 0, None
        while tries < 3 and state != "COMPLETE":
            try:
                state = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600).state
                tries += 1
            except gearman.errors.GearmanError:
                time.sleep(0.2)
        if tries == 3:
            given_up.append(text)
    return given_up
