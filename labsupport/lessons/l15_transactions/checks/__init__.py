"""The checks of lesson 15's exercises, and the code that only they use."""
