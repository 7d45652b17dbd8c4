//go:build !unix

package server

// openFiles returns the number of ports, because only they limit connections here.
func openFiles() int { return 1 << 16 }
