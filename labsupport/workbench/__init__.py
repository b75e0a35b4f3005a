"""Let learners run, watch and crash their own code in a notebook."""
