"""Counts a broken connection as a try that has failed."""

import gearman


def label_worker(hosts, label):
    def on_job(worker, job):
        label(job.data.decode())
        return b""

    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", on_job)
    worker.work()


def send_labels(hosts, texts):
    client, given_up = gearman.GearmanClient(hosts), []
    for text in texts:
        for _ in range(3):
            try:
                if client.submit_job("label", text.encode(), poll_timeout=600).state == "COMPLETE":
                    break
            except gearman.errors.GearmanError:
                pass
        else:
            given_up.append(text)
    return given_up
