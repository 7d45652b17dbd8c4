//go:build unix

package server

import "syscall"

// openFiles returns how many files the process may open, up to the number of ports.
func openFiles() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 1024
	}
	return int(min(limit.Cur, 1<<16))
}
