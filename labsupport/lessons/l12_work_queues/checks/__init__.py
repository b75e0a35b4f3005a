"""The checks of lesson 12's exercises, and the code that only they use."""
