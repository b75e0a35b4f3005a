"""The checks of lesson 07's exercises, and the code that only they use."""
