package rundir

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// Commands such as focus tail look again and again whether a process writes a run. This must not keep one
// from starting.
func TestLookingAtARunDoesNotLockIt(t *testing.T) {
	dir, done := t.TempDir(), make(chan struct{})
	var looks sync.WaitGroup
	for range 8 {
		looks.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					Running(dir)
				}
			}
		})
	}
	defer looks.Wait()
	defer close(done)
	for range slowtest.Size(t, 100, 2000) {
		held, err := Lock(dir)
		require.NoError(t, err)
		require.NoError(t, held.Close())
	}
}
