package python

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// importLimit is the time limit for loading a file. Packages such as torch need many
// seconds.
const importLimit = 120 * time.Second

// load loads a file, and decodes the answer into out.
func (h *Host) load(ctx context.Context, f frame, out any) error {
	h.loading.Lock()
	defer h.loading.Unlock()
	if err := h.start(h.firstWorkers()); err != nil {
		return err
	}
	if err := h.loadInAll(ctx, f, out); err != nil {
		return err
	}
	// The job of a trainer can load its first file after [Host.StartWorkers], when its first tasks come.
	return h.startOthers(ctx)
}

// loadedFiles is the part of each answer to `load` that describes what the worker has imported.
type loadedFiles struct {
	Files, Versions map[string]string
	UnknownTypes    map[string]string `json:"unknown_types"`
}

// loadInAll loads a file in all workers at the same time. It decodes the answer, which is the same
// in all of them, into out.
func (h *Host) loadInAll(ctx context.Context, f frame, out any) error {
	f.Op, f.Owner = "load", h.owner
	f.Inputs = h.job.Version == nil // the run of a trainer is never taken for the result of a job
	if h.job.Modules != nil && !h.inCaller() {
		f.Modules = h.job.Modules
	}
	c, err := f.call(importLimit, f.Path)
	if err != nil {
		return err
	}
	calls := make([]*call, len(h.slots))
	errs := make([]error, len(calls))
	for i, s := range h.slots {
		one := *c
		one.home, one.alone = s, true
		calls[i] = &one
		errs[i] = h.queue(&one)
	}
	var imported loadedFiles
	slow := time.NewTimer(h.slow)
	defer slow.Stop()
	for i, one := range calls {
		for waits := errs[i] == nil; waits; {
			select {
			case a := <-one.answer:
				waits = false
				// The objects of another rank can read other values, such as their device. The run keeps those of the first.
				if h.inCaller() && i > 0 {
					errs[i] = a.read(&struct{}{})
					continue
				}
				errs[i] = a.read(out)
				if errs[i] == nil {
					before := maps.Clone(imported.Files)
					errs[i] = cmp.Or(a.read(&imported), unchanged(before, imported.Files))
				}
			case <-slow.C:
				if h.Notice != nil {
					fmt.Fprintf(h.Notice, "still importing %s after %s; the limit is %s\n", f.Path, h.slow, importLimit)
				}
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	for _, err := range errs {
		if err != nil {
			return located(f.Path, err)
		}
	}
	f.Versions = imported.Versions // a new worker refuses other versions
	if c, err = f.call(importLimit, f.Path); err != nil {
		return err
	}
	h.remember(c, calls, imported.Files, imported.Versions)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unknownTypes = imported.UnknownTypes
	return nil
}

// unchanged refuses a file of which two workers have read different versions.
func unchanged(before, now map[string]string) error {
	for name, digest := range before {
		if now[name] != digest {
			return fmt.Errorf("%s changed while it was loaded; start the job again", name)
		}
	}
	return nil
}

// Files returns the SHA-256 of the user's files that were loaded, and of those beside them that they
// import, by their paths. Files that a function imports later by a computed name are not there.
// An object has one entry for its code, and one for the variables that it reads.
func (h *Host) Files() map[string]string {
	all := map[string]string{}
	for _, one := range h.allHosts() {
		one.mu.Lock()
		maps.Copy(all, one.files)
		one.mu.Unlock()
	}
	return all
}

// Paths returns the absolute paths of the files of [Host.Files], and of the Python files beside them.
func (h *Host) Paths() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(h.paths)))
}

// remember lets each new process load the file, also one that began just now.
func (h *Host) remember(c *call, done []*call, files, versions map[string]string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.Copy(h.files, files)
	h.paths = slices.AppendSeq(h.paths, maps.Keys(versions))
	h.loaded = append(h.loaded, c)
	for _, one := range done {
		if s := one.home; s.life != one.life {
			s.own = slices.Insert(s.own, 0, h.reload(s, c))
			h.fill(s)
		}
	}
}

// reload returns the call that loads c again in a new process. The caller holds the lock.
func (h *Host) reload(s *slot, c *call) *call {
	h.lastID++
	return &call{id: h.lastID, body: c.body, limit: c.limit, what: c.what, home: s, alone: true, again: true, answer: make(chan answer, 1)}
}

// located makes an error name the user's file, if it does not name it yet.
func located(path string, err error) error {
	if e, ok := errors.AsType[*Error](err); ok && e.line == "" && !strings.HasPrefix(e.text, path) {
		out := *e
		out.line = path
		return &out
	}
	return err
}
