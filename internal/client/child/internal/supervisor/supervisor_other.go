//go:build !linux

package supervisor

import (
	"os"
	"syscall"
)

// Self returns the path of this program.
func Self() (string, error) { return os.Executable() }

// adoptOrphans does nothing, because only Linux has subreapers.
func adoptOrphans() {}

// commandAttributes gives the command its own process group.
func commandAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
