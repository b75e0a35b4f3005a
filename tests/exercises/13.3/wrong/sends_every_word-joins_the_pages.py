"""First joins the lines of each page: the whole text travels, and not counts that were added up."""

from operator import add


def index(lines, k):
    pages = lines.reduceByKey(lambda a, b: a + " " + b)
    ones = pages.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
