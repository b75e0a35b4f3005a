"""Eight texts under way at the same time, each with a client of its own; a text's failures are counted in its own
function, so nothing is shared."""

import time
from concurrent.futures import ThreadPoolExecutor

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    def given_up(text):
        failures = 0
        while failures < 3:
            try:
                state = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600).state
            except gearman.errors.GearmanError:
                time.sleep(0.3)
                continue
            if state == "COMPLETE":
                return False
            failures += state == "FAILED"
        return True

    texts = list(texts)
    with ThreadPoolExecutor(8) as pool:
        return [text for text, lost in zip(texts, pool.map(given_up, texts), strict=False) if lost]
