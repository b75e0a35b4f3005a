"""Sends all open texts at once, in rounds; its client keeps the outcomes that it had heard before the server died."""

import time
import uuid

import gearman
from gearman.client_handler import GearmanClientCommandHandler
from gearman.job import GearmanJob, GearmanJobRequest


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


class Remembers(GearmanClientCommandHandler):
    def on_io_error(self):
        pass  # the library would set even finished requests back to UNKNOWN


class Client(gearman.GearmanClient):
    command_handler_class = Remembers


def send_labels(hosts, texts):
    failures, given_up = dict.fromkeys(texts, 0), []
    while failures:
        requests = {
            text: GearmanJobRequest(GearmanJob(None, None, "label", uuid.uuid4().hex, text.encode()))
            for text in failures
        }
        client = Client(hosts)
        try:
            client.wait_until_jobs_accepted(list(requests.values()))
            client.wait_until_jobs_completed(list(requests.values()))
        except gearman.errors.GearmanError:
            time.sleep(0.3)
        finally:
            client.shutdown()
        for text, request in requests.items():
            if request.state == "COMPLETE":
                del failures[text]
            elif request.state == "FAILED":
                failures[text] += 1
                if failures[text] == 3:
                    del failures[text]
                    given_up.append(text)
    return given_up
