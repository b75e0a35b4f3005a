"""The checks of lesson 03's exercises, and the code that only they use."""
