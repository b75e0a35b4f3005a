"""Sends all open texts at once, round after round. Its client notes each outcome as it arrives, because the
library wipes the requests' states when the server goes."""

import time

import gearman
from gearman.client_handler import GearmanClientCommandHandler


def label_worker(hosts, label):
    def do(worker, job):
        label(job.data.decode())
        return b"printed"

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def send_labels(hosts, texts):
    failures, printed = dict.fromkeys(texts, 0), set()

    class Noting(GearmanClientCommandHandler):
        def recv_work_complete(self, job_handle, data):
            printed.add(self.handle_to_request_map[job_handle].job.data.decode())
            return super().recv_work_complete(job_handle, data)

        def recv_work_fail(self, job_handle):
            failures[self.handle_to_request_map[job_handle].job.data.decode()] += 1
            return super().recv_work_fail(job_handle)

    class Client(gearman.GearmanClient):
        command_handler_class = Noting

    while todo := [text for text in failures if text not in printed and failures[text] < 3]:
        client = Client(hosts)
        try:
            client.submit_multiple_jobs([{"task": "label", "data": text.encode()} for text in todo], poll_timeout=600)
        except gearman.errors.GearmanError:
            time.sleep(0.3)
        finally:
            client.shutdown()
    return [text for text in failures if text not in printed]
