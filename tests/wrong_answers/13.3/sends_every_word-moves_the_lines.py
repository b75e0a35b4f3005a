"""First joins the lines of each page in one place, so all the text travels instead of staying where it is."""

from operator import add


def index(lines, k):
    pages = lines.reduceByKey(lambda a, b: a + " " + b)
    ones = pages.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
