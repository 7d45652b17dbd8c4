package cli

import "focus/internal/fault/secret"

// printedKey returns what a command prints for its key. Output often ends up in a log, so a key that the user has
// put into a variable is replaced by the name of that variable. A parent process, whose id is not 0, reads the line
// itself, and takes the key from there.
func printedKey(key, variable string, parent int) string {
	if parent == 0 && secret.Getenv(variable) != "" {
		return "$" + variable
	}
	return key
}
