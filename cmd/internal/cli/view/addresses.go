package view

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// identity tells runs apart. The id alone does not, because the runs of one job have the same.
type identity struct {
	dir string
	id  rollout.RunID
}

// shortName is the beginning of the id. It is empty if the folder has no run yet.
func (i identity) shortName() string { return string(i.id[:min(8, len(i.id))]) }

// longName adds a hash of the path. It does not depend on other runs, so it means the same run to each server.
func (i identity) longName() string {
	sum := sha256.Sum256([]byte(i.dir))
	return strings.TrimPrefix(fmt.Sprintf("%s-%x", i.shortName(), sum[:4]), "-")
}

// addresses gives each run its name in addresses and in the labels of metrics. It remembers the runs that are gone, so
// that an address never comes to mean another run.
type addresses struct {
	mu    sync.Mutex
	names map[identity]string
	// sharing counts the keys of names by their short names.
	sharing map[string]int
}

// namesOf returns the name that each run has, or gives it one. A new run gets its short name if no other run shares
// that. Of several that are found together none gets it, because an earlier server may have given it to any of them.
func (a *addresses) namesOf(runs []identity) (names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.names == nil {
		a.names, a.sharing = map[identity]string{}, map[string]int{}
	}
	for _, r := range runs {
		if a.names[r] == "" {
			a.sharing[r.shortName()]++
		}
	}
	for _, r := range runs {
		if a.names[r] == "" {
			a.names[r] = r.shortName()
			if r.id == "" || a.sharing[r.shortName()] > 1 {
				a.names[r] = r.longName()
			}
		}
		names = append(names, a.names[r])
	}
	return names
}

// meant returns the runs with this name, or else those whose id begins with part. Some of them may be gone.
func (a *addresses) meant(part string) []identity {
	a.mu.Lock()
	defer a.mu.Unlock()
	var exact, begun []identity
	for r, name := range a.names {
		if name == part || r.longName() == part {
			exact = append(exact, r)
		} else if strings.HasPrefix(string(r.id), part) {
			begun = append(begun, r)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return begun
}

func identitiesOf(runs []*run) (all []identity) {
	for _, r := range runs {
		all = append(all, r.about().identity)
	}
	return all
}

// named returns the runs, and the name of each in addresses.
func (s *Server) named() ([]*run, []string) {
	runs := s.shown()
	return runs, s.addresses.namesOf(identitiesOf(runs))
}

// find returns the run with this name, or the one whose id begins with part, and its name.
func (s *Server) find(part string) (*run, string, error) {
	runs := s.shown()
	all := identitiesOf(runs)
	names := s.addresses.namesOf(all)
	meant := s.addresses.meant(part)
	if len(meant) > 1 {
		return nil, "", fmt.Errorf("more than one run begins with %q", part)
	}
	if len(meant) == 0 {
		return nil, "", fmt.Errorf("no run begins with %q; this server shows %s", part, strings.Join(names, ", "))
	}
	at := slices.Index(all, meant[0])
	if at < 0 {
		return nil, "", fmt.Errorf("the run %q is no longer there; this server shows %s", part, strings.Join(names, ", "))
	}
	return runs[at], names[at], nil
}

// description is what names a run. job is the name of its job.
type description struct {
	identity
	job string
}

// identified keeps the description of a run while its files stay the same. Each page needs those of all runs.
type identified struct {
	mu sync.Mutex
	description
	stamps    [2]fileStamp
	isSettled bool
}

// about describes the run. Unlike [run.look] it reads no file that grows with the run, unless run.json has no id.
func (r *run) about() description {
	known, dir := &r.identified, r.first.dir
	known.mu.Lock()
	defer known.mu.Unlock()
	stamps := [2]fileStamp{stampOf(filepath.Join(dir, rundir.RunName)), stampOf(filepath.Join(dir, dataset.ManifestName))}
	if known.isSettled && stamps == known.stamps {
		return known.description
	}
	f, _ := rundir.Read(dir) // the page of the run shows the error
	if f.RunID == "" {
		if rows, err := dataset.Read(dir); err == nil {
			f.RunID = rows.Manifest.RunID
		}
	}
	known.description, known.stamps = description{identity{dir, f.RunID}, f.Name}, stamps
	known.isSettled = f.RunID != "" && !slices.ContainsFunc(stamps[:], fileStamp.isNew)
	return known.description
}
