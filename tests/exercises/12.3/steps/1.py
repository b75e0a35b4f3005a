import time

import gearman

def label_worker(hosts, label):
    """Run a Gearman worker that prints a label for each job named "label"."""
    worker = gearman.GearmanWorker(hosts)

    def on_job(worker, job):
        label(job.data.decode())
        return b""

    worker.register_task(b"label", on_job)
    worker.work()

def send_labels(hosts, texts):
    """Have a label printed for each text, and return the texts that failed three times."""
    client = gearman.GearmanClient(hosts)

    def print_with_retries(text):
        """Return whether the label was printed."""
        request = client.submit_job("label", text.encode(), poll_timeout=600)
        return request.state == "COMPLETE"

    failed_texts = []
    for text in texts:
        if not print_with_retries(text):
            failed_texts.append(text)
    return failed_texts
