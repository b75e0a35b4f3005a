"""Lets `countByValue` count, which brings the counts of all words on all pages to the driver."""

from collections import defaultdict


def index(lines, k):
    pairs = lines.flatMap(lambda line: [(word, line[0]) for word in line[1].split()])
    ranked = defaultdict(list)
    for (word, page), count in pairs.countByValue().items():
        ranked[word].append((-count, page))
    best = [(word, [page for _, page in sorted(pages)[:k]]) for word, pages in ranked.items()]
    return lines.context.parallelize(best)
