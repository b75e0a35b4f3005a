"""Lesson 21, the project in which the learner writes a whole system, a telethon, from an empty file."""
