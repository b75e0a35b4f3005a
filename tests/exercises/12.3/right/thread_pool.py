"""Each text is seen through by a thread of a pool, with a client of its own for each try."""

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
            while not request.complete:
                client.wait_until_jobs_completed([request], poll_timeout=600)
            return request.state == "COMPLETE"
        except gearman.errors.GearmanError:
            time.sleep(0.3)
        finally:
            client.shutdown()


def send_labels(hosts, texts):
    texts = list(texts)
    with ThreadPoolExecutor(8) as pool:
        printed = list(pool.map(lambda text: any(one_try(hosts, text) for _ in range(3)), texts))
    return [text for text, ok in zip(texts, printed) if not ok]
