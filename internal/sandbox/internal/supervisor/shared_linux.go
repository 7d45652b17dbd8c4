package supervisor

import "slices"

// Sandboxes under Landlock have no supervisor, and use these of it.

// SystemPaths returns all that a sandbox without an image sees of the host.
func SystemPaths() []string { return slices.Clone(systemPaths) }

// Executable returns a path of this program that any user can start, from a child of this process.
func Executable() (string, error) { return executable() }
