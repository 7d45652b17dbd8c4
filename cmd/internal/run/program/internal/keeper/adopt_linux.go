package keeper

import "syscall"

const setChildSubreaper = 36

// Self returns the path of this program, which holds also after its file was replaced.
func Self() (string, error) { return "/proc/self/exe", nil }

// adopt makes this process the parent of all orphans below it, and returns how the command is started.
func adopt() *syscall.SysProcAttr {
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0) // without it, the process group is still killed
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
