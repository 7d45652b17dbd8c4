"""Waits for the calls that let updates pass. Thousands of them can be open, each in a thread of its own."""

PLAY = "POST /v1/play/across-updates"
PLAY_GROUP = "POST /v1/play/group"
ROUTES = (PLAY, PLAY_GROUP)
