"""Run the code that `labsupport.submissions` has assembled for an exercise, and compare it with other code."""
