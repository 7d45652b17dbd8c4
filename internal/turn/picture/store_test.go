package picture

import (
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// The first Put can wait for its disk while a period ends. Rows of the next period then rely on the second Put.
func TestAPutThatWaitsForAnotherUsesTheFileInItsOwnPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewStore(t.TempDir())
		require.NoError(t, s.Track(0))
		data := []byte("shared")
		p := rollout.Picture{SHA256: hash(data), File: &file{data: data}}
		synced := make(chan struct{})
		s.writing.DoChan(p.SHA256, func() (any, error) {
			err := s.write(p)
			<-synced
			return nil, err
		})
		synctest.Wait()
		s.Begin(1)
		second := make(chan error)
		go func() { second <- s.Put(p) }()
		synctest.Wait()
		close(synced)
		require.NoError(t, <-second)
		require.NoError(t, s.DeleteBefore(1, os.Remove))
		require.True(t, s.Has(p.SHA256))
	})
}
