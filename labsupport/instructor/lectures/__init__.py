"""Generate a lecture from the cells of a lesson: a notebook with slide metadata, and its nbconvert deck."""
