"""A task class with its settings as attributes; the script sets the amount and adds up the total anew, which may be
repeated."""

import celery
import redis

BOOK = """
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
local total = 0
for _, amount in ipairs(redis.call('HVALS', KEYS[1])) do
    total = total + tonumber(amount)
end
redis.call('SET', KEYS[2], string.format('%d', total))
"""


def application(rabbit_url, store_url, read):
    class Book(celery.Task):
        name = "book"
        acks_late = True
        retry_on_worker_lost = True
        default_retry_delay = 0.2
        max_retries = 9

        def run(self, invoice):
            amount = read(invoice)
            with redis.Redis.from_url(store_url) as store:
                store.eval(BOOK, 2, "amounts", "total", invoice, amount)

    app = celery.Celery("books", broker=rabbit_url)
    app.register_task(Book())
    return app
