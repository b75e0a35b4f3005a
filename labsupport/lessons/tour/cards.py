"""Find the shop's cards in Redis, whichever keys and types the reader has chosen for them."""

from __future__ import annotations

import re
from collections import Counter
from typing import Any

import redis

CARD = re.compile(r"customer (\d+)", re.IGNORECASE)


def cards_per_customer(url: str) -> Counter[int]:
    """Return how many cards Redis holds for each customer's number.

    A design may keep a card under several keys, so the key with the most copies decides.

    Args:
        url: The address of the Redis server.

    >>> import redis
    >>> from labsupport import Redis
    >>> from labsupport.lessons.tour.cards import cards_per_customer
    >>> with Redis() as server:
    ...     length = redis.Redis.from_url(server.url).rpush("cards", "Hello, customer 7", "Hello, customer 7")
    ...     cards_per_customer(server.url)
    Counter({7: 2})
    """
    cards: Counter[int] = Counter()
    store: Any
    with redis.Redis.from_url(url) as store:
        keys = store.keys()
        # A design may have a key for each order, so all strings are fetched with one command.
        for key, string in zip(keys, store.mget(keys) if keys else (), strict=True):
            items = items_of(store, key) if string is None else [string]
            found = (set(CARD.findall(repr((key, item)))) for item in items)
            for number, copies in Counter(int(number) for numbers in found for number in numbers).items():
                cards[number] = max(cards[number], copies)
    return cards


def items_of(store: Any, key: bytes) -> list[object]:
    """Return the items that a key of any type holds."""
    match store.type(key):
        case b"string":
            return [store.get(key)]
        case b"list":
            return store.lrange(key, 0, -1)
        case b"hash":
            return list(store.hgetall(key).items())
        case b"set":
            return list(store.smembers(key))
        case b"zset":
            return store.zrange(key, 0, -1)
        case b"stream":
            return store.xrange(key)
    return []
