package supervisor

import "syscall"

// setChildSubreaper is PR_SET_CHILD_SUBREAPER of prctl(2).
const setChildSubreaper = 36

// Self returns a path of this program that stays valid after its file was replaced.
func Self() (string, error) { return "/proc/self/exe", nil }

// adoptOrphans makes this process the parent of each process below it whose own parent has ended.
func adoptOrphans() {
	// If the kernel refuses, the process group of the command is still killed.
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0)
}

// commandAttributes gives the command its own process group, and kills the command if the supervisor is killed.
func commandAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
