"""The checks of lesson 02's exercises, and the code that only they use."""
