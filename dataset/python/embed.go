// Package python holds the modules of focus_rollouts that the program gives to its Python workers. So a user's method
// can import them without the package, and always gets the version that the program speaks.
package python

import "embed"

//go:generate cp ../../env/python/focus_worker/hints.py focus_rollouts/_hints.py

// Modules need only the standard library of Python 3.9. A worker never runs __init__.py: it reads there which of
// their names the package has at its top level.
//
//go:embed focus_rollouts/__init__.py focus_rollouts/_absent_env.py focus_rollouts/_episodes.py
//go:embed focus_rollouts/context/*.py focus_rollouts/scoring.py focus_rollouts/search.py
var Modules embed.FS
