"""Work out which code from a submitted notebook must run for each exercise, and run that code."""
