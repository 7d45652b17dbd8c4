// Package release says which build of focus is running.
package release

import "runtime/debug"

// Number is the version of the program and of the Python package.
const Number = "0.9.0"

// Version returns the release, with its commit if the build knows it.
func Version() string {
	if commit := Commit(); commit != "" {
		return Number + "+" + commit
	}
	return Number
}

// Commit returns the start of the git commit from which this program was built. It is empty if the commit is not known,
// or if the source had uncommitted changes.
func Commit() (commit string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			return ""
		}
	}
	return commit
}
