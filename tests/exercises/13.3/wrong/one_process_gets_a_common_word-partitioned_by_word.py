"""All counts of a word come to the same part at once, also of one that is on every page."""

import heapq
from collections import defaultdict
from operator import add

from pyspark.rdd import portable_hash


def index(lines, k):
    def occurrences(line):
        page, text = line
        return [((word, page), 1) for word in text.split()]

    def ranked(part):
        pages = defaultdict(list)
        for (word, page), count in part:
            pages[word].append((-count, page))
        for word, found in pages.items():
            yield word, [page for _, page in heapq.nsmallest(k, found)]

    return (
        lines.flatMap(occurrences)
        .reduceByKey(add, partitionFunc=lambda word_and_page: portable_hash(word_and_page[0]))
        .mapPartitions(ranked)
    )
