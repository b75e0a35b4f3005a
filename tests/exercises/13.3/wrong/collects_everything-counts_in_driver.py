"""Counts by countByValue, which brings all counts to the driver: it gets all pages of every word."""


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = lines.context.parallelize(list(ones.keys().countByValue().items()))
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
