"""Judge answers on other machines, with Celery, RabbitMQ and Redis.

    grade --broker (`pool`)                          grade-worker (`worker`)
      stores each order in Redis (`store`)
      queues its ID in RabbitMQ (`broker`)   ---->   takes a lease on the ID, and reads the order
                                                     judges it in a local sandbox
      writes the reply to the journal        <----   stores the reply, and then acknowledges the task

Delivery is at least once: RabbitMQ redelivers the task of a crashed worker, and the grader sends again whatever a
server has lost. Recording is at most once, because Redis keeps only the first reply to an order. Each version of the
course has its own queue, so a worker with other checks never receives a task.
"""
