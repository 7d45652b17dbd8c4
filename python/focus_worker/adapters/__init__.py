"""Plays code that was written for another tool. Each convention has one module."""
