"""Read what the instructor provides: submitted files and archives, class lists and manual changes."""
