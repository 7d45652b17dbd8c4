"""Loads environments, chooses their adapters, and opens, copies and closes their sessions."""
