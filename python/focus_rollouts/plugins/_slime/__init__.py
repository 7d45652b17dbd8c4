"""The private parts of the plug-ins for slime and for its fork miles. Only `settings` is about slime alone."""
