"""The checks of lesson 16's exercises, and the code that only they use."""
