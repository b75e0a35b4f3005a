"""The checks of lesson 09's exercises, and the code that only they use."""
