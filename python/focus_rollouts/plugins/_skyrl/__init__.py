"""The private parts of the plug-in for SkyRL, whose public names are in `plugins.skyrl`."""
