"""Find the shop's cards in Redis, whichever keys and types the reader has chosen for them."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection
from typing import Any

import redis

NUMBERED = r"customer \d+"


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
    cards = _cards_per_name(url, [])
    return Counter({int(name.removeprefix("customer ")): copies for name, copies in cards.items()})


def count_duplicates(url: str, orders: Collection[tuple[str, str]]) -> int:
    """Return how many more cards Redis holds than were ordered. Orders with different IDs may have the same name.

    Args:
        url: The address of the Redis server.
        orders: The ID and the customer's name of each order. Another thread may add to them.

    >>> import redis
    >>> from labsupport import Redis
    >>> from labsupport.lessons.tour.cards import count_duplicates
    >>> with Redis() as server:
    ...     length = redis.Redis.from_url(server.url).rpush("cards", "Hello, Ada", "Hello, Ada", "Hello, Ada")
    ...     count_duplicates(server.url, {("order-1", "Ada"), ("order-2", "Ada")})
    1
    """
    names = {name for _, name in list(orders)}
    cards = _cards_per_name(url, [name for name in names if not re.fullmatch(NUMBERED, name, re.IGNORECASE)])
    # The orders are counted last, because a card may have been ordered while Redis was being read.
    ordered = Counter(name.lower() for _, name in set(orders))
    return (cards - ordered).total()


def _cards_per_name(url: str, own_names: Collection[str]) -> Counter[str]:
    """Return the number of cards for each numbered customer and each of `own_names`, by the name in lower case."""
    # The greeting tells a name such as "ann" from other data, and the longest name that fits is the card's.
    greeted = [rf"(?<=Hello, ){re.escape(name)}(?![\w ])" for name in sorted(own_names, key=len, reverse=True)]
    pattern = re.compile("|".join([*greeted, NUMBERED]), re.IGNORECASE)
    cards: Counter[str] = Counter()
    store: Any
    with redis.Redis.from_url(url) as store:
        keys = store.keys()
        # A design may have a key for each order, so all strings are fetched with one command.
        for key, string in zip(keys, store.mget(keys) if keys else (), strict=True):
            in_key: Counter[str] = Counter()
            for item in items_of(store, key) if string is None else [string]:
                in_key.update({name.lower() for name in pattern.findall(_text_of([key, item]))})
            cards |= in_key
    return cards


def _text_of(item: Any) -> str:
    """Return the strings within an item of any type, one on each line."""
    if isinstance(item, bytes):
        return item.decode("utf-8", "replace")
    parts = item.items() if isinstance(item, dict) else item or ()  # A string may have expired meanwhile.
    return "\n".join(map(_text_of, parts))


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
