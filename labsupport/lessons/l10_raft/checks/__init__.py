"""The checks of lesson 10's exercises, and the code that only they use."""
