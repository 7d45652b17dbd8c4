"""Runs any code of the user, whatever it is for: imports, time limits, random numbers, threads and errors."""
