"""The checks of lesson 05's exercises, and the code that only they use."""
