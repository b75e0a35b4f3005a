"""The checks of lesson 06's exercises, and the code that only they use."""
