// Package python forwards to [focus/python].
//
// Deprecated: Use [focus/python].
package python

import "focus/python"

// Modules has the modules of focus_rollouts that the program gives to its Python workers.
//
// Deprecated: Use [python.Modules].
var Modules = python.Modules
