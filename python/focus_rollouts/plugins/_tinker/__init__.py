"""The parts of the plug-in for Tinker."""
