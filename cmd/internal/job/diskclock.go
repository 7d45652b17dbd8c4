package job

import (
	"time"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/host/pausetime"
)

// WatchDisk returns a function that says what the disk of the run has done since this call.
func (l *Live) WatchDisk() func() tally.Disk {
	began, before := time.Now(), l.store.diskClock.Total()
	return func() tally.Disk {
		return tally.Disk{Busy: (l.store.diskClock.Total() - before).Seconds(), Total: time.Since(began).Seconds()}
	}
}

// timedDisk is a file system whose calls count on a clock.
type timedDisk struct {
	dataset.FS
	clock *pausetime.Clock
}

func (d timedDisk) Create(path string) (dataset.File, error) {
	d.clock.Begin()
	defer d.clock.End()
	f, err := d.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return timedFile{f, d.clock}, nil
}

func (d timedDisk) Rename(from, to string) error {
	d.clock.Begin()
	defer d.clock.End()
	return d.FS.Rename(from, to)
}

func (d timedDisk) Remove(path string) error {
	d.clock.Begin()
	defer d.clock.End()
	return d.FS.Remove(path)
}

func (d timedDisk) SyncDir(dir string) error {
	d.clock.Begin()
	defer d.clock.End()
	return d.FS.SyncDir(dir)
}

// timedFile is a file of a [timedDisk].
type timedFile struct {
	dataset.File
	clock *pausetime.Clock
}

func (f timedFile) Write(b []byte) (int, error) {
	f.clock.Begin()
	defer f.clock.End()
	return f.File.Write(b)
}

func (f timedFile) Sync() error {
	f.clock.Begin()
	defer f.clock.End()
	return f.File.Sync()
}

// Close is timed because NFS sends the data of a file then.
func (f timedFile) Close() error {
	f.clock.Begin()
	defer f.clock.End()
	return f.File.Close()
}
