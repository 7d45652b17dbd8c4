// Package threads keeps a process of focus alive while the host allows no further thread.
package threads

import (
	"runtime"
	"sync"
)

// Reserve makes sure that the runtime has n idle threads. Go ends a program if it needs a thread and cannot start
// one within 0.2 seconds, but it keeps idle ones for ever.
func Reserve(n int) {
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
