"""The checks of lesson 18's exercises, and the code that only they use."""
