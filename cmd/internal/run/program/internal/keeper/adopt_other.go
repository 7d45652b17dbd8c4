//go:build !linux

package keeper

import (
	"os"
	"syscall"
)

// Self returns the path of this program.
func Self() (string, error) { return os.Executable() }

func adopt() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
