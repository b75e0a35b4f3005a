"""Counts under a key of one text, 'word page', and keeps a short sorted list for each word by combineByKey."""

from bisect import insort
from operator import add


def index(lines, k):
    def by_word(pair):
        word, page = pair[0].split(" ", 1)
        return word, (-pair[1], page)

    def take(top, entry):
        insort(top, entry)
        del top[k:]
        return top

    def merge(top, other):
        for entry in other:
            take(top, entry)
        return top

    counts = lines.flatMapValues(str.split).map(lambda pair: (f"{pair[1]} {pair[0]}", 1)).reduceByKey(add)
    best = counts.map(by_word).combineByKey(lambda entry: take([], entry), take, merge)
    return best.mapValues(lambda top: [page for _, page in top])
