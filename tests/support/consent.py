"""Let the tests grade their own answers on a machine without a sandbox, such as a Mac."""


def consenting(words):
    """Return the words of a command as strings, with the consent that `grade` needs where it has no sandbox."""
    words = [str(word) for word in words]
    return [*words, "--allow-unsandboxed"] if words[:1] == ["grade"] else words
