"""Loads reward functions, chooses their adapters, and scores rollouts with them."""
