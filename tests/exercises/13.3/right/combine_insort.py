"""Counts each line with a Counter and adds up; combineByKey keeps a sorted list of at most k by insertion."""

from bisect import insort
from collections import Counter
from operator import add


def index(lines, k):
    def count(line):
        page, text = line
        for word, times in Counter(text.split()).items():
            yield (word, page), times

    def insert(top, entry):
        insort(top, entry)
        del top[k:]
        return top

    def merge(top, other):
        for entry in other:
            insert(top, entry)
        return top

    counts = lines.flatMap(count).reduceByKey(add)
    entries = counts.map(lambda item: (item[0][0], (-item[1], item[0][1])))
    best = entries.combineByKey(lambda entry: insert([], entry), insert, merge)
    return best.mapValues(lambda top: [page for _, page in top])
