"""One module for each convention of environments. `base` has what they share."""
