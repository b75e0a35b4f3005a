"""The instructor's tools. Only `labsupport.cli` imports them, and the learners' edition leaves them out."""
