"""The checks of lesson 17's exercises, and the code that only they use."""
