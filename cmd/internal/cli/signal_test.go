package cli

import (
	"io"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A process can get the same signal twice at once: that is not a second Ctrl-C.
func TestDoubleSignalStopsOnce(t *testing.T) {
	// On a busy machine the second signal can arrive after release. Without a handler, it would end all tests.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	stop, ctx, release := signals(t.Context(), io.Discard, time.Minute)
	defer release()
	for range 2 {
		require.NoError(t, syscall.Kill(syscall.Getpid(), syscall.SIGTERM))
	}
	<-stop
	require.NoError(t, ctx.Err())
}

func TestHangupStaysIgnoredUnderNohup(t *testing.T) {
	signal.Ignore(syscall.SIGHUP)
	defer signal.Reset(syscall.SIGHUP)
	_, _, release := signals(t.Context(), io.Discard, time.Minute)
	defer release()
	require.True(t, signal.Ignored(syscall.SIGHUP))
}
