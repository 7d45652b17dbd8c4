// Package python holds the Python source that is part of the program. README.md describes the folders.
package python

import "embed"

// Modules has the modules of focus_rollouts that the program gives to its Python workers. So a user's method can
// import them without the package, and always gets the version that the program speaks.
//
// They need only the standard library. A worker never runs __init__.py: it reads there which of
// their names the package has at its top level.
//
//go:embed focus_rollouts/__init__.py focus_rollouts/_absent_env.py focus_rollouts/_episodes.py
//go:embed focus_rollouts/context/*.py focus_rollouts/scoring.py focus_rollouts/search.py
var Modules embed.FS

// Worker has the packages focus_worker and focus_sandbox, which [focus/env/python] sends to each process that runs
// the user's code. The names of its files can change with each release.
//
//go:embed focus_worker/*.py focus_worker/*/*.py focus_worker/*/*/*.py focus_sandbox/*.py
var Worker embed.FS
