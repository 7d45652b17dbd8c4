package cgroup

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"focus/internal/host/hostlimit"
)

// OOMs counts how often a group has run out of memory. It is safe for concurrent use.
//
// Version 2 counts only the times that the group has reached its own limit. Version 1 has no such line, but sends an
// event, also to all groups below. The events of a sandbox without the events of its job are then its own.
type OOMs struct {
	group Group

	mu sync.Mutex
	// events is an eventfd, or -1.
	events int
	count  int64
}

// CountOOMs begins to count. The caller closes the result.
func (g Group) CountOOMs() *OOMs {
	o := &OOMs{group: g, events: -1}
	if g.Memory == "" || g.Unified {
		return o
	}
	control, err := os.Open(filepath.Join(g.Memory, g.events()))
	if err != nil {
		return o
	}
	defer func() { _ = control.Close() }() // it was only named
	o.events, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		o.events = -1
		return o
	}
	if os.WriteFile(filepath.Join(g.Memory, "cgroup.event_control"), fmt.Append(nil, o.events, control.Fd()), 0) != nil {
		o.Close()
	}
	return o
}

// Count returns the number so far. known is false if the kernel sends no events.
func (o *OOMs) Count() (n int64, known bool) {
	if o.group.Unified {
		return hostlimit.Number(filepath.Join(o.group.Memory, "memory.events.local"), "oom")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.events < 0 {
		return 0, false
	}
	var added [8]byte
	if _, err := unix.Read(o.events, added[:]); err == nil {
		o.count += int64(binary.NativeEndian.Uint64(added[:]))
	}
	return o.count, true
}

// Close ends the counting.
func (o *OOMs) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.events >= 0 {
		_ = unix.Close(o.events) // nothing was written
		o.events = -1
	}
}
