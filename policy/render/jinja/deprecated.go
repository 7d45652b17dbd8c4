package jinja

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: focus marks no text with this source. Declare a negative [Source] of your own.
const Documents Source = -2
