"""Configure Celery for the grader and its workers, and send tasks through RabbitMQ."""

from __future__ import annotations

import contextlib
import os
import ssl
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import celery
import kombu
from amqp.exceptions import AMQPError
from kombu.exceptions import OperationalError

from labsupport.errors import ServiceError
from labsupport.instructor.grading.remote.addresses import Servers
from labsupport.instructor.grading.remote.store import RETENTION_S, TIMEOUT_S

TASK = "labsupport.judge"


class QueueState(NamedTuple):
    """The number of tasks that no worker has taken, and the number of connected workers."""

    ready: int
    workers: int


class Broker:
    """The RabbitMQ queue that carries grading tasks to the workers. Each version of the course has its own queue.

    The methods raise `ServiceError` if RabbitMQ fails.

    Attributes:
        app: The Celery application.
    """

    def __init__(self, servers: Servers, course: str) -> None:
        for name in [name for name in os.environ if name.startswith("CELERY_")]:
            # These variables may name another project's broker, and Celery would let them override our settings.
            del os.environ[name]
        self._address = servers.broker
        name = f"labsupport-grading-{course}"
        self._queue = kombu.Queue(name, kombu.Exchange(""), routing_key=name, durable=True, expires=RETENTION_S)
        # Without these options, an amqps:// connection is encrypted but accepts any certificate.
        tls = {"cert_reqs": ssl.CERT_REQUIRED, "ca_certs": servers.tls_ca, "server_hostname": servers.broker.host}
        self.app = celery.Celery("labsupport", broker=servers.broker.url, set_as_current=False)
        self.app.conf.update(
            accept_content=["json"],
            task_serializer="json",
            task_queues=[self._queue],
            task_default_queue=name,
            task_acks_late=True,
            task_reject_on_worker_lost=True,
            task_ignore_result=True,
            worker_prefetch_multiplier=1,
            worker_enable_remote_control=False,
            worker_enable_prefetch_count_reduction=False,
            worker_cancel_long_running_tasks_on_connection_loss=False,
            worker_proc_alive_timeout=TIMEOUT_S,
            broker_use_ssl=tls if servers.broker.uses_tls else None,
            broker_heartbeat=30,
            broker_connection_timeout=TIMEOUT_S,
            broker_connection_max_retries=None,
            broker_connection_retry_on_startup=True,
            broker_channel_error_retry=True,
            broker_transport_options={"confirm_publish": True},
        )

    def state(self) -> QueueState:
        """Create the queue if it does not exist, and return its state."""
        with self._connected() as connection:
            declared = self._queue.bind(connection.default_channel).queue_declare()
            return QueueState(declared.message_count, declared.consumer_count)

    def send(self, run: str, order_ids: Iterable[str]) -> None:
        """Queue one Celery task for each grading request ID, and wait for the broker's publisher confirms."""
        with self._connected() as connection:
            producer = kombu.Producer(connection.default_channel)
            for order_id in order_ids:
                self.app.send_task(TASK, (run, order_id), producer=producer, retry=False, confirm_timeout=TIMEOUT_S)

    @contextlib.contextmanager
    def _connected(self) -> Iterator[kombu.Connection]:
        """Yield a new connection to RabbitMQ.

        Connections are not reused, because minutes can pass between two uses, and an idle one can break unnoticed.
        """
        try:
            with self.app.connection_for_write(heartbeat=0) as connection:
                connection.ensure_connection(max_retries=0)
                yield connection
        except (OperationalError, AMQPError, OSError) as error:
            raise ServiceError(
                f"The connection to the broker at {self._address} failed.",
                cause=str(error) or type(error).__name__,
                do="check that RabbitMQ is running, and check the user, the password and --tls-ca",
            ) from None
