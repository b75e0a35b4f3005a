def index(lines, k):
    def best(some, others):
        return sorted(some + others, key=lambda one: (-one[0], one[1]))[:k]

    return (
        lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
        .groupByKey()
        .map(lambda one: (one[0][0], [(len(one[1]), one[0][1])]))
        .reduceByKey(best)
        .mapValues(lambda pages: [page for _, page in pages])
    )
