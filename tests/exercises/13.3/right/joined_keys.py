"""Counts under the text key 'word page', folds dictionaries page -> count that are cut to the best k, and
sorts the names at the end."""

from operator import add


def index(lines, k):
    def order(pages):
        return sorted(sorted(pages), key=pages.get, reverse=True)[:k]  # stable: equals stay in the alphabet's order

    def merge(a, b):
        both = {**a, **b}
        return {page: both[page] for page in order(both)}

    def by_word(item):
        word, page = item[0].split(" ", 1)
        return word, {page: item[1]}

    counts = lines.flatMap(lambda line: [(f"{word} {line[0]}", 1) for word in line[1].split()]).reduceByKey(add)
    return counts.map(by_word).foldByKey({}, merge).mapValues(order)
