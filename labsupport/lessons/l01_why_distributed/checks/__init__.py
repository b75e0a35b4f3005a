"""The checks of lesson 01's exercises, and the code that only they use."""
