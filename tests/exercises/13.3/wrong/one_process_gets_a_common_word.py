from operator import add


def index(lines, k):
    return (
        lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
        .reduceByKey(add)
        .map(lambda one: (one[0][0], (-one[1], one[0][1])))
        .groupByKey()
        .mapValues(lambda pages: [page for _, page in sorted(pages)[:k]])
    )
