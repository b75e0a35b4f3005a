"""The checks of lesson 11's exercises, and the code that only they use."""
