"""The private parts of the plug-in for slime, whose public names are in `plugins.slime`."""
