"""The tour: seven short notebooks that follow the source document."""
