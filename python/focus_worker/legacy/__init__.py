"""Guesses from the bodies of functions. Only jobs that were written for earlier releases need them to decide."""
