"""Texts travel as JSON by a data encoder; tries are counted down by recursion, with backoff while the server is
away."""

import json
import time

import gearman


class Json(gearman.DataEncoder):
    @classmethod
    def encode(cls, value):
        return json.dumps(value).encode()

    @classmethod
    def decode(cls, data):
        return json.loads(data)


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data)
        return True

    worker = gearman.GearmanWorker(hosts)
    worker.data_encoder = Json
    worker.register_task(b"label", do)
    worker.work()


def send_labels(hosts, texts):
    def printed(text, tries):
        if tries == 0:
            return False
        pause = 0.05
        while True:
            client = gearman.GearmanClient(hosts)
            client.data_encoder = Json
            try:
                state = client.submit_job("label", text, poll_timeout=86400).state
                break
            except gearman.errors.GearmanError:
                time.sleep(pause)
                pause = min(2 * pause, 1)
            finally:
                client.shutdown()
        return state == "COMPLETE" or printed(text, tries - (state == "FAILED"))

    return [text for text in texts if not printed(text, 3)]
