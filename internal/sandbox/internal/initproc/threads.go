package initproc

import (
	"runtime"
	"sync"
)

// ReserveThreads makes sure that the runtime has n idle threads, for a time when the host allows no further one. Go
// ends a program if it needs a thread and cannot start one within 0.2 seconds, but it keeps idle ones for ever.
func ReserveThreads(n int) {
	var locked, ended sync.WaitGroup
	locked.Add(n)
	for range n {
		ended.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		})
	}
	ended.Wait()
}
