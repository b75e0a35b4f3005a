"""Three passes, each over what the last one left. Texts travel as JSON; a job is submitted without waiting and
then watched in short polls, and it is sent again, with backoff, only if the server has gone."""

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


class Worker(gearman.GearmanWorker):
    data_encoder = Json


class Client(gearman.GearmanClient):
    data_encoder = Json


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data)
        return True

    worker = Worker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def fails(hosts, text):
    pause = 0.05
    while True:
        client = Client(hosts)
        try:
            request = client.submit_job("label", text)
            while not request.complete:
                client.wait_until_jobs_completed([request], poll_timeout=0.5)
            return request.state == "FAILED"
        except gearman.errors.GearmanError:
            time.sleep(pause)
            pause = min(2 * pause, 1)
        finally:
            client.shutdown()


def send_labels(hosts, texts):
    for _ in range(3):
        texts = [text for text in texts if fails(hosts, text)]
    return texts
