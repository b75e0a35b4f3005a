import time

import pika

def publish_orders(rabbit_url, orders):
    """Publish each (routing_key, body) pair, and return the bodies that are safely queued."""
    persistent = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)
    connection_errors = (
        pika.exceptions.AMQPConnectionError,
        pika.adapters.utils.connection_workflow.AMQPConnectorException,  # The handshake timed out.
        OSError,  # The host name could not be resolved.
    )
    pending = list(orders)
    queued = []
    while pending:
        try:
            # A memory or disk alarm blocks publishers indefinitely, unless the URL sets blocked_connection_timeout.
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare(queue="orders", durable=True)
                channel.queue_bind(queue="orders", exchange="shop", routing_key="order")
                while pending:
                    routing_key, body = pending[0]
                    try:
                        channel.basic_publish(
                            exchange="shop",
                            routing_key=routing_key,
                            body=body,
                            properties=persistent,
                            mandatory=True,
                        )
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        pass  # After a nack, other queues may have the order, so we do not retry.
                    except pika.exceptions.ChannelClosedByBroker as error:
                        if error.reply_code != pika.spec.PRECONDITION_FAILED:
                            raise
                        pending.pop(0)  # The broker refuses this order because of its size.
                        break
                    else:
                        queued.append(body)
                    pending.pop(0)
        except connection_errors:
            # A wrong password ends up here too, so a service should log the error and give up at a deadline.
            time.sleep(0.2)  # The current order is still pending, so it will be published again.
    return queued
