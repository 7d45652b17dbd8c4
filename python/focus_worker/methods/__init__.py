"""Runs the user's context managers, searches, estimators and value models, which have focus's own interfaces."""
