package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/metrics"
	"runtime/pprof"
	"time"

	"github.com/spf13/cobra"
)

// withProfile gives a command the flag --profile.
func withProfile(c *cobra.Command) *cobra.Command {
	dir := c.Flags().String("profile", "", "write cpu.pprof, heap.pprof (at the peak) and allocs.pprof to this `folder`, for go tool pprof")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if *dir == "" {
			return run(c, args)
		}
		if err := os.MkdirAll(*dir, 0o777); err != nil {
			return refused(fmt.Errorf("--profile: %w", err))
		}
		finish, err := startProfile()
		if err != nil {
			return refused(fmt.Errorf("--profile: %w", err))
		}
		err = run(c, args)
		profiles, failed := finish()
		if e, ok := errors.AsType[*exit](err); ok && e.code == ExitRefused {
			return err // nothing ran, so earlier profiles stay
		}
		failed = errors.Join(failed, profiles.write(*dir))
		if failed != nil {
			printError(c.ErrOrStderr(), "--profile: "+failed.Error()) // the exit code stays that of the run
		}
		return err
	}
	return c
}

// profiles has the contents of each profile, by its name.
type profiles map[string]*bytes.Buffer

func (p profiles) write(dir string) error {
	err := os.MkdirAll(dir, 0o777)
	for name, profile := range p {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".pprof"), profile.Bytes(), 0o666))
	}
	return err
}

// startProfile profiles this process until finish is called.
func startProfile() (finish func() (profiles, error), err error) {
	var cpu, heap, allocs bytes.Buffer
	if err := pprof.StartCPUProfile(&cpu); err != nil {
		return nil, err
	}
	stop, watched := make(chan struct{}), make(chan error)
	go func() { watched <- profilePeak(&heap, stop) }()
	return func() (profiles, error) {
		pprof.StopCPUProfile()
		close(stop)
		err := errors.Join(<-watched, pprof.Lookup("allocs").WriteTo(&allocs, 0))
		return profiles{"cpu": &cpu, "heap": &heap, "allocs": &allocs}, err
	}, nil
}

// profilePeak keeps the profile of the largest live heap, within a tenth. At the end of a run the
// heap is nearly empty.
func profilePeak(heap *bytes.Buffer, stop <-chan struct{}) error {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	peak := uint64(0)
	for tick := time.Tick(200 * time.Millisecond); ; {
		metrics.Read(live)
		if heap.Len() == 0 || live[0].Value.Uint64() > peak+peak/10 {
			peak = live[0].Value.Uint64()
			heap.Reset()
			if err := pprof.WriteHeapProfile(heap); err != nil {
				return err
			}
		}
		select {
		case <-tick:
		case <-stop:
			return nil
		}
	}
}
