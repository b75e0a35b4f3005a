"""Four threads see texts through, each with a client of its own; a try is repeated until the server has judged it."""

import time
from concurrent.futures import ThreadPoolExecutor

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def one_try(hosts, text):
    while True:
        client = gearman.GearmanClient(hosts)
        try:
            request = client.submit_job("label", text.encode(), poll_timeout=600)
            if request.complete:
                return request.state == gearman.JOB_COMPLETE
        except gearman.errors.GearmanError:
            time.sleep(0.25)
        finally:
            client.shutdown()


def send_labels(hosts, texts):
    texts = list(texts)
    with ThreadPoolExecutor(4) as pool:
        printed = list(pool.map(lambda text: any(one_try(hosts, text) for _ in range(3)), texts))
    return [text for text, ok in zip(texts, printed) if not ok]
