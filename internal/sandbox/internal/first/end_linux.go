package first

import "syscall"

// end kills a command and its process group, unless it has ended.
func (f *first) end(pid int, _ []byte) (none, []byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.processes[pid]; p != nil && p.running() {
		_, _ = syscall.Kill(-pid, syscall.SIGKILL), syscall.Kill(pid, syscall.SIGKILL) // it may have left its group
	}
	return none{}, nil, nil
}
