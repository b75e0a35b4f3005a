"""Adds up one Counter of words for each page, then turns them round and merges the best k of each word."""

import heapq
from collections import Counter
from itertools import islice
from operator import add


def index(lines, k):
    pages = lines.mapValues(lambda text: Counter(text.split())).reduceByKey(add)
    entries = pages.flatMap(lambda item: [(word, [(-times, item[0])]) for word, times in item[1].items()])
    best = entries.reduceByKey(lambda a, b: list(islice(heapq.merge(a, b), k)))
    return best.mapValues(lambda top: [page for _, page in top[:k]])
