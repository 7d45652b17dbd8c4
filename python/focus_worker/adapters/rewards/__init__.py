"""One module for each convention of reward functions."""
