package job

import (
	"sync"
	"time"

	"focus/cmd/internal/run/tally"
	"focus/dataset"
)

// diskClock measures for how long a run has waited for its file system. Calls that overlap count once. It is safe for
// concurrent use.
type diskClock struct {
	mu sync.Mutex
	// calls counts the calls under way, and since is when that count left 0. busy is the time before that.
	calls int
	since time.Time
	busy  time.Duration
}

// begin starts to time a call.
func (c *diskClock) begin() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls == 0 {
		c.since = time.Now()
	}
	c.calls++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.calls--
		if c.calls == 0 {
			c.busy += time.Since(c.since)
		}
	}
}

// read returns the time so far, with that of the calls under way.
func (c *diskClock) read() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls > 0 {
		return c.busy + time.Since(c.since)
	}
	return c.busy
}

// WatchDisk returns a function that says what the disk of the run has done since this call.
func (l *Live) WatchDisk() func() tally.Disk {
	began, before := time.Now(), l.store.diskClock.read()
	return func() tally.Disk {
		return tally.Disk{Busy: (l.store.diskClock.read() - before).Seconds(), Total: time.Since(began).Seconds()}
	}
}

// timedDisk is a file system whose calls count on a clock.
type timedDisk struct {
	dataset.FS
	clock *diskClock
}

func (d timedDisk) Create(path string) (dataset.File, error) {
	defer d.clock.begin()()
	f, err := d.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return timedFile{f, d.clock}, nil
}

func (d timedDisk) Rename(from, to string) error {
	defer d.clock.begin()()
	return d.FS.Rename(from, to)
}

func (d timedDisk) Remove(path string) error {
	defer d.clock.begin()()
	return d.FS.Remove(path)
}

func (d timedDisk) SyncDir(dir string) error {
	defer d.clock.begin()()
	return d.FS.SyncDir(dir)
}

// timedFile is a file of a [timedDisk].
type timedFile struct {
	dataset.File
	clock *diskClock
}

func (f timedFile) Write(b []byte) (int, error) {
	defer f.clock.begin()()
	return f.File.Write(b)
}

func (f timedFile) Sync() error {
	defer f.clock.begin()()
	return f.File.Sync()
}

// Close is timed because NFS sends the data of a file then.
func (f timedFile) Close() error {
	defer f.clock.begin()()
	return f.File.Close()
}
