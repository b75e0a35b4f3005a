"""The checks of lesson 04's exercises, and the code that only they use."""
