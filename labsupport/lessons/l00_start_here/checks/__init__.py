"""The checks of lesson 00's exercises, and the code that only they use."""
