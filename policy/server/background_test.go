package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBackgroundWaitsForItsGoroutinesAndThenStartsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackground()
		ended := false
		require.True(t, b.spawn(func() {
			<-b.ctx.Done()
			time.Sleep(time.Minute)
			ended = true
		}))
		b.stop()
		require.True(t, ended)
		require.False(t, b.spawn(func() { t.Error("a goroutine has started after stop") }))
	})
}
