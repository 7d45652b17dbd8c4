package view

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/internal/batch/rundir"
)

// maxDepth is how many folders below a given one a run is found. runs/math/focus/train-1 is three below runs.
const maxDepth = 3

// catalog finds the runs in the folders that the user has named, also those that appear later.
type catalog struct {
	roots []string
	// makeRun makes the run that shows some folders.
	makeRun func() *run

	mu sync.Mutex
	// runs are in the order in which they were found, so that a new one does not move the rows of the list.
	runs []*run
	// next is the earliest time for the next search.
	next   time.Time
	closed bool
	// These are by their paths. They have what the last search has used.
	folders   map[string]*folder
	groupings map[string]*grouping
	isDriven  map[string]bool
}

// shown returns the runs. Nobody changes the slice.
func (c *catalog) shown() []*run {
	c.mu.Lock()
	defer c.mu.Unlock()
	if began := time.Now(); !c.closed && !began.Before(c.next) {
		c.search()
		// A folder with very many others in it must not keep a processor busy.
		c.next = began.Add(max(lookEvery, min(20*time.Since(began), 10*time.Second)))
	}
	return c.runs
}

// endSearches returns the runs, which no longer change.
func (c *catalog) endSearches() []*run {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.runs
}

// finding is a run or a training. path is the way from the user's argument to its first folder.
type finding struct {
	path    string
	members []member
}

func (c *catalog) search() {
	s := &folderSearch{before: c, folders: map[string]*folder{}, groupings: map[string]*grouping{}, isDriven: map[string]bool{}}
	for _, root := range c.roots {
		s.root(root)
	}
	c.folders, c.groupings = s.folders, s.groupings
	c.isDriven = s.isDriven

	old := map[*folder]*run{}
	for _, r := range c.runs {
		old[r.first] = r
	}
	var added []*run
	for i, name := range c.namesOf(s.found) {
		members := s.found[i].members
		r := old[members[0].folder]
		if r == nil {
			r = c.makeRun()
			r.first = members[0].folder
			added = append(added, r)
		}
		delete(old, r.first)
		r.show(name, members)
	}
	for _, r := range old {
		r.close()
	}
	stay := slices.DeleteFunc(slices.Clone(c.runs), func(r *run) bool { return old[r.first] != nil })
	c.runs = append(stay, added...)
}

// namesOf returns what the pages call the findings.
func (c *catalog) namesOf(found []finding) []string {
	var paths []string
	for _, f := range found {
		paths = append(paths, f.path)
	}
	names := called(paths)
	for i, f := range found {
		// In a folder of experiments, the last part of each path can be train-1.
		if within, err := filepath.Rel(c.roots[0], f.path); err == nil && len(c.roots) == 1 && within != "." && filepath.IsLocal(within) {
			names[i] = filepath.ToSlash(within)
		}
		if n := len(f.members); n > 1 {
			names[i] += " to " + f.members[n-1].name()
		}
	}
	return names
}

// folderSearch is one search of a catalog.
type folderSearch struct {
	before    *catalog
	found     []finding
	folders   map[string]*folder
	groupings map[string]*grouping
	isDriven  map[string]bool
}

func (s *folderSearch) folder(dir string) *folder {
	if s.folders[dir] == nil {
		s.folders[dir] = s.before.folders[dir]
	}
	if s.folders[dir] == nil {
		s.folders[dir] = &folder{dir: dir}
	}
	return s.folders[dir]
}

func (s *folderSearch) add(path string, members []member) {
	if !slices.ContainsFunc(s.found, func(f finding) bool { return f.members[0].folder == members[0].folder }) {
		s.found = append(s.found, finding{path, members})
	}
}

// root finds what an argument of the user stands for. A folder without a run stands for the run that may begin in it.
func (s *folderSearch) root(path string) {
	dir := resolved(path)
	if rundir.IsRun(dir) {
		s.runAt(path, dir)
	} else if !s.within(path) {
		s.add(path, alone(s.folder(dir)))
	}
}

// runAt adds the run in dir, or the whole training that it is a part of.
func (s *folderSearch) runAt(path, dir string) {
	f := s.folder(dir)
	if trainingNumber(dir) > 0 {
		for _, members := range s.trainingsIn(filepath.Dir(dir)) {
			if len(members) > 1 && slices.ContainsFunc(members, func(m member) bool { return m.folder == f }) {
				s.add(filepath.Join(filepath.Dir(path), members[0].name()), members)
				return
			}
		}
	}
	s.add(path, alone(f))
}

// within adds the runs below a folder, and reports whether there are any.
func (s *folderSearch) within(root string) bool {
	paths := runsBelow(root, maxDepth)
	hasTraining := map[string]bool{}
	for _, p := range paths {
		if trainingNumber(p.dir) > 0 {
			hasTraining[filepath.Dir(p.dir)] = true
		}
	}
	for _, p := range paths {
		// The page of a training leads to the runs of its evaluations.
		if !hasTraining[filepath.Dir(p.dir)] || !s.isEvaluation(p.dir) {
			s.runAt(p.path, p.dir)
		}
	}
	return len(paths) > 0
}

// isEvaluation reports whether a plug-in has written its evaluations into dir. A user can give a run such a name too.
func (s *folderSearch) isEvaluation(dir string) bool {
	if !rundir.IsEvaluationName(filepath.Base(dir)) {
		return false
	}
	driven, known := s.before.isDriven[dir]
	if !known {
		about, err := rundir.Read(dir)
		if err != nil {
			return false // its page shows the error
		}
		driven = about.Driven
	}
	s.isDriven[dir] = driven
	return driven
}

// trainingsIn divides the runs train-N in a folder into trainings.
func (s *folderSearch) trainingsIn(parent string) [][]member {
	if g := s.groupings[parent]; g != nil {
		return g.trainings
	}
	entries, _ := os.ReadDir(parent) // a run whose neighbours cannot be listed is shown alone
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !e.IsDir() || trainingNumber(e.Name()) == 0 })
	var runs []candidate
	for _, e := range entries {
		if len(entries) == 1 {
			break // nothing has to be read to know that it stands alone
		}
		f := s.folder(filepath.Join(parent, e.Name()))
		if c := f.glance(); c.file.Driven || len(c.steps) > 0 {
			runs = append(runs, candidate{f, c.origin, c.trained})
		}
	}
	g := s.before.groupings[parent]
	if g == nil || !slices.Equal(g.runs, runs) {
		g = &grouping{runs, trainingsOf(runs)}
	}
	s.groupings[parent] = g
	return g.trainings
}

// grouping keeps the trainings of a folder until one of its runs changes.
type grouping struct {
	runs      []candidate
	trainings [][]member
}

// runPath is a run as the user would name it, and without links.
type runPath struct{ path, dir string }

// runsBelow returns the runs in a folder and in its folders. It follows a link only if that leads to a run.
func runsBelow(root string, depth int) []runPath {
	var all []runPath
	var walk func(at runPath, depth int)
	walk = func(at runPath, depth int) {
		entries, _ := os.ReadDir(at.dir) // a folder that cannot be read has no run to show
		// This puts run-2 before run-10.
		slices.SortStableFunc(entries, func(a, b os.DirEntry) int { return compareNumbered(a.Name(), b.Name()) })
		for _, e := range entries {
			child := runPath{filepath.Join(at.path, e.Name()), filepath.Join(at.dir, e.Name())}
			if e.Type()&os.ModeSymlink != 0 {
				child.dir = resolved(child.dir)
			}
			switch {
			case e.Type().IsRegular() || strings.HasPrefix(e.Name(), "."):
			case rundir.IsRun(child.dir):
				all = append(all, child)
			case e.IsDir() && depth > 1:
				walk(child, depth-1)
			}
		}
	}
	walk(runPath{root, resolved(root)}, depth)
	return all
}

// compareNumbered sorts names by their text, and names that differ only in a number at their end by that number.
func compareNumbered(a, b string) int {
	const digits = "0123456789"
	if order := strings.Compare(strings.TrimRight(a, digits), strings.TrimRight(b, digits)); order != 0 {
		return order
	}
	return len(a) - len(b)
}

// Folders returns the folders of the runs that are now in the given folders, or are these folders.
func Folders(roots []string) (dirs []string) {
	for _, root := range roots {
		if rundir.IsRun(root) {
			dirs = append(dirs, root)
			continue
		}
		for _, p := range runsBelow(root, maxDepth) {
			dirs = append(dirs, p.path)
		}
	}
	return dirs
}

// resolved returns the absolute path without links, as far as it can be found.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	return path
}
