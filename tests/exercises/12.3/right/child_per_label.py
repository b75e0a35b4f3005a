"""The worker calls label in a forked child, so it outlives both kinds of failure and reports them alike;
the sender counts them by recursion."""

import os
import time

import gearman


def label_worker(hosts, label):
    def do(worker, job):
        child = os.fork()
        if child == 0:
            status = 1
            try:
                label(job.data.decode())
                os.write(done_out, b"x")
                status = 0
            finally:
                os._exit(status)
        os.waitpid(child, 0)
        return os.read(done_in, 1)  # raises if label did not come to its end: the job has failed

    done_in, done_out = os.pipe()
    os.set_blocking(done_in, False)
    worker = gearman.GearmanWorker(hosts)
    worker.register_task(b"label", do)
    worker.work()


def printed(hosts, text, tries=3):
    if tries == 0:
        return False
    state = None
    while state not in ("COMPLETE", "FAILED"):
        try:
            state = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600).state
        except gearman.errors.GearmanError:
            time.sleep(0.5)
    return state == "COMPLETE" or printed(hosts, text, tries - 1)


def send_labels(hosts, texts):
    return [text for text in texts if not printed(hosts, text)]
