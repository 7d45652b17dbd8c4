"""The private parts of the plug-in for verl, whose public names are in `plugins.verl`."""
