"""Find the shop's cards in Redis, whichever keys and types the reader has chosen for them."""

from __future__ import annotations

import re
from collections import Counter
from typing import Any

import redis

CARD = re.compile(r"Hello, customer (\d+)")


def cards_per_customer(url: str) -> Counter[int]:
    """Return how many cards the Redis server at `url` holds for each customer's number.

    A design may keep a card under several keys, so the key with the most copies decides.
    """
    cards: Counter[int] = Counter()
    store: Any
    with redis.Redis.from_url(url) as store:
        for key in store.keys("*"):
            found = (set(CARD.findall(repr((key, item)))) for item in items_of(store, key))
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
