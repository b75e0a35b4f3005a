"""The checks of lesson 08's exercises, and the code that only they use."""
