package python

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// rented holds a lease from its reset until its close. It writes to a named pipe when it begins to wait.
const rented = `import asyncio, os, time
FOLDER, WAITS_IN = %q, %q

def begins(place):
    if place != WAITS_IN or not os.path.exists(FOLDER + "/waiting"):
        return 0
    with open(FOLDER + "/waiting", "w"):
        os.remove(FOLDER + "/waiting")  # a call that is repeated in a new process does not wait
    return 600

class Rented:
    resets = 0

    %[3]sdef reset(self, **row):
        Rented.resets += 1
        self.lease = f"{FOLDER}/lease{os.getpid()}-{Rented.resets}"
        open(self.lease, "w").close()
        %[4]s(begins(f"reset {Rented.resets}"))

    %[3]sdef work(self) -> str:
        """Work."""
        %[4]s(begins("tool"))

    def get_reward(self):
        return 1

    %[3]sdef close(self):
        %[4]s(0)
        os.remove(self.lease)
`

func TestTheEndClosesEachObjectWhoseResetHasBegun(t *testing.T) {
	for _, code := range []struct {
		name, async, sleep string
		threads            bool
	}{
		{"sync", "", "time.sleep", false},
		{"threads", "", "time.sleep", true},
		{"async", "async ", "await asyncio.sleep", false},
	} {
		for _, c := range []struct {
			name, waitsIn string
			// signalled says that the Python process gets the signal too, as under Slurm or systemd.
			signalled bool
		}{
			{"the first reset", "reset 1", false},
			{"the reset of a rollout", "reset 3", false},
			{"a tool", "tool", false},
			{"a tool, with SIGTERM for Python", "tool", true},
		} {
			t.Run(code.name+" in "+c.name, func(t *testing.T) {
				slowtest.Mark(t)
				dir := t.TempDir()
				require.NoError(t, syscall.Mkfifo(filepath.Join(dir, "waiting"), 0o600))
				source := fmt.Sprintf(rented, dir, c.waitsIn, code.async, code.sleep)
				h := newHost(t, 1, time.Hour)
				config := EnvConfig{Path: file(t, "rented.py", source)}
				if code.threads {
					config.Threads = 4
				}
				w := h.Env(config, 1)
				w.Whole = true
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				played := make(chan error, 1)
				go func() { played <- playUntilItWaits(ctx, w) }()
				_, err := os.ReadFile(filepath.Join(dir, "waiting"))
				require.NoError(t, err)
				leases := func() []string {
					found, _ := filepath.Glob(filepath.Join(dir, "lease*")) // the pattern is valid
					return found
				}
				require.NotEmpty(t, leases())

				if c.signalled {
					h.mu.Lock()
					h.slots[0].proc.Signal(syscall.SIGTERM)
					h.mu.Unlock()
				} else {
					stop()
				}
				require.Error(t, <-played, "an interrupted call has no result")
				require.NoError(t, h.Close())
				require.Empty(t, leases())
			})
		}
	}
}

// The close of a rollout that was given up waits in the thread of its tool, which the end of the job cannot wake.
func TestTheEndClosesAnObjectWhoseCloseWaitsBehindATool(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	require.NoError(t, syscall.Mkfifo(filepath.Join(dir, "waiting"), 0o600))
	h := newHost(t, 1, time.Hour)
	w := h.Env(EnvConfig{Path: file(t, "rented.py", fmt.Sprintf(rented, dir, "tool", "", "time.sleep")), Threads: 4}, 1)
	w.Whole = true
	require.NoError(t, w.Abilities().Probe(t.Context()))
	start, err := w.Reset(t.Context(), boxTask(0))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	played := make(chan error, 1)
	go func() {
		_, _, err := w.Step(ctx, start.Session, calls("work", "{}"))
		played <- err
	}()
	_, err = os.ReadFile(filepath.Join(dir, "waiting"))
	require.NoError(t, err)
	stop()
	require.Error(t, <-played)
	require.NoError(t, start.Session.Close())
	// The worker reads its frames in order, so it has begun the close when it answers this one.
	_, err = w.Reset(t.Context(), boxTask(0))
	require.NoError(t, err)

	require.NoError(t, h.Close())
	leases, err := filepath.Glob(filepath.Join(dir, "lease*"))
	require.NoError(t, err)
	require.Empty(t, leases)
}

// playUntilItWaits tries the class, opens two sessions, and calls the tool of the second.
func playUntilItWaits(ctx context.Context, w *World) error {
	if err := w.Abilities().Probe(ctx); err != nil {
		return err
	}
	if err := w.Abilities().CheckTask(ctx, boxTask(0)); err != nil {
		return err
	}
	if _, err := w.Reset(ctx, boxTask(0)); err != nil {
		return err
	}
	start, err := w.Reset(ctx, boxTask(0))
	if err != nil {
		return err
	}
	_, _, err = w.Step(ctx, start.Session, calls("work", "{}"))
	return err
}
