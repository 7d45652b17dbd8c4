"""The private parts of the plug-in for miles, whose public names are in `plugins.miles`."""
