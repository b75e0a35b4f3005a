"""The checks of lesson 14's exercises, and the code that only they use."""
