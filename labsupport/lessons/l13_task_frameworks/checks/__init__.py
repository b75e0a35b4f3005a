"""The checks of lesson 13's exercises, and the code that only they use."""
