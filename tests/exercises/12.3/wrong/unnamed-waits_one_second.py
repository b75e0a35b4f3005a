"""Takes a job for failed that is not done after a second: there may be nobody yet to do it."""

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
    client, given_up = gearman.GearmanClient(hosts), []
    for text in texts:
        failures = 0
        while failures < 3:
            try:
                state = client.submit_job("label", text.encode(), poll_timeout=1).state
            except gearman.errors.GearmanError:
                time.sleep(0.2)  # the server has gone, and will be back
                continue
            if state == "COMPLETE":
                break
            failures += 1
        else:
            given_up.append(text)
    return given_up
