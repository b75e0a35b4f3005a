"""A line of texts with their tries left; what fails goes to the back. One client, renewed when the server has
gone."""

import time
from collections import deque

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def send_labels(hosts, texts):
    line, given_up = deque((text, 3) for text in texts), []
    client = gearman.GearmanClient(hosts)
    while line:
        text, left = line[0]
        try:
            request = client.submit_job("label", text.encode(), poll_timeout=1)
            while not request.complete:
                client.wait_until_jobs_completed([request], poll_timeout=1)
        except gearman.errors.GearmanError:
            client.shutdown()
            time.sleep(0.5)
            client = gearman.GearmanClient(hosts)
            continue
        line.popleft()
        if request.state == "FAILED":
            if left == 1:
                given_up.append(text)
            else:
                line.append((text, left - 1))
    client.shutdown()
    return given_up
