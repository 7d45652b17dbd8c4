"""The private parts of the plug-in for TRL, whose public names are in `plugins.trl`."""
