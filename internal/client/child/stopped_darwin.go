package child

import "golang.org/x/sys/unix"

// IsStopped reports whether a signal such as that of Ctrl-Z has stopped a process.
func IsStopped(pid int) bool {
	const stopped = 4 // SSTOP in sys/proc.h
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && info.Proc.P_stat == stopped
}
