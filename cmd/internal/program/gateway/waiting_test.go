package gateway

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWaitTimeCountsOverlappingRequestsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w waitTime
		w.begin()
		time.Sleep(time.Second)
		err := w.during(func() error {
			time.Sleep(2 * time.Second)
			return io.EOF
		})
		require.ErrorIs(t, err, io.EOF)
		time.Sleep(4 * time.Second)
		require.Equal(t, 7*time.Second, w.total(), "a request that is still open counts")
		w.end()

		time.Sleep(time.Hour)
		w.begin()
		time.Sleep(8 * time.Second)
		w.end()
		require.Equal(t, 15*time.Second, w.total())
	})
}
