"""The grading policy of a term: its rules, and the file term.toml that states them."""
