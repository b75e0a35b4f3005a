"""Collects all counts and ranks them in the driver, which so gets all pages of every word."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    by_word = {}
    for (word, page), times in counts.collect():
        by_word.setdefault(word, []).append((-times, page))
    result = [(word, [page for _, page in sorted(entries)[:k]]) for word, entries in by_word.items()]
    return lines.context.parallelize(result)
