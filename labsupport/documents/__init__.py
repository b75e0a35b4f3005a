"""Read the course's notebooks, pages and editions on disk, for the learner's and the instructor's tools alike."""
