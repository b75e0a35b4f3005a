"""Goes on with the next text when the connection breaks."""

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
        state, failed = "", 0
        while state != "COMPLETE" and failed < 3:
            try:
                state = client.submit_job("label", text.encode(), poll_timeout=600).state
                failed += state == "FAILED"
            except gearman.errors.GearmanError:
                break
        if failed == 3:
            given_up.append(text)
    return given_up
