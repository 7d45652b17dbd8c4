package view

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// lookEvery is the shortest time between two looks at the files of a run. Two of them and the index of a new shard
// fit into the two seconds after which a page shows it.
const lookEvery = time.Second / 2

// run is a run that is shown, or a training with all its runs.
type run struct {
	// first is the folder that it began with.
	first *folder
	tok   func(sha256 string) Tokenizer
	// indexers has an element for each shard whose index is being read, in all runs of the server.
	indexers chan struct{}

	scraped    scraped
	identified identified

	mu sync.Mutex
	// called is the name of the run on the pages.
	called  string
	members []member
	// looked is the time of the last look, and now what it found.
	looked time.Time
	now    *snapshot
	// indexes has what was read of the pairs of now, by their ids.
	indexes map[string]index
	// indexing is closed when the goroutine that reads the index ends. It is nil if there is none.
	indexing chan struct{}
	// isOpen says that a page has asked for the run. Until then it has no index, and row has its figures for the list.
	isOpen bool
	row    countedRow
	closed bool
}

// index is the index of a pair of shards, or what is wrong with the pair.
type index struct {
	// part hides the trees that a rollback has undone in the course hiddenBy.
	part     *packed
	hiddenBy *course
	damaged  string
}

// namedPair has the id of its pair, because the ids of all pairs are needed after each one that is indexed.
type namedPair struct {
	dataset.Pair
	id string
	of *member
}

// snapshot is a run at one moment. It does not change. Of a training with several runs, it has the rollouts, the steps,
// the evaluations and the warnings of all, the id of the first, and all else of the newest.
type snapshot struct {
	rundir.File
	// Manifest counts the deleted shards of all runs.
	Manifest dataset.Manifest
	// Parts are those with an index, in the order of the files. They hide what a rollback has undone. Pairs counts all.
	Parts   []*packed
	Pairs   int
	Damaged []string
	Running bool
	// Last is the last line of metrics.jsonl, with the elapsed time of all runs. Measured is its time.
	Last     rundir.Progress
	Measured time.Time
	// Training has no steps unless a trainer drives the run.
	Training rundir.Training
	// Starts has the first start of a training and its restarts.
	Starts []start
	// Evaluations are those that the trainer has asked for.
	Evaluations []recordedEvaluation
	// Notices are the warnings of the run.
	Notices []notice.Warning
	// Trouble is set if the files that describe the run cannot be read.
	Trouble string
	// Broken says that the manifest is damaged.
	Broken bool
	// Called is the name of the run on the pages.
	Called string
	tok    Tokenizer
	// contents and course are what it was made of.
	contents []*contents
	course   *course
	// pairs are those of the manifests.
	pairs []namedPair
	// kept is set if Parts has the undone trees in place of the others; see [snapshot.forQuery].
	kept *snapshot
	// foreign counts the rollouts of Parts that belong to other evaluations.
	foreign int
	// history has the metrics over time, and facts what is counted in Parts. Both are computed once.
	history func() ([]rundir.Progress, error)
	facts   func() facts
}

// facts are the numbers of all rollouts of a snapshot.
type facts struct {
	sum  dataset.Summary
	bars []bar
	// median is the time that half of the rollouts do not exceed, in seconds.
	median float64
	// hacks counts the rollouts with a caught reward hack.
	hacks int
	// broken counts the rollouts with an error of the environment or a reward, and firstError describes the first.
	broken     int
	firstError string
	// preambles has the beginning that the prompts of a source share.
	preambles map[string]string
}

func factsOf(parts []*packed) facts {
	f := facts{bars: bars(groupsOf(parts, dataset.Query{})), preambles: preamblesOf(parts)}
	wholeParts := func(yield func(*dataset.Part, error) bool) {
		for _, p := range parts {
			if !yield(p.visible(), nil) {
				return
			}
		}
	}
	f.sum, _ = dataset.SummarizeParts(wholeParts, dataset.Query{}, 1) // it has no errors of its own
	times := make([]int64, 0, f.sum.Rollouts+f.sum.Probes)
	for _, p := range parts {
		for _, e := range p.entries() {
			times = append(times, e.Micros)
			if e.Probe {
				continue
			}
			if e.Hacked {
				f.hacks++
			}
			if e.Errors != "" && e.Stop != rollout.StopFailed {
				f.broken++
				f.firstError = cmp.Or(f.firstError, e.ErrorExcerpts()[0].Headline())
			}
		}
	}
	if slices.Sort(times); len(times) > 0 {
		f.median = float64(times[len(times)/2]) / 1e6
	}
	return f
}

// show gives the run its name and its folders.
func (r *run) show(called string, members []member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if called != r.called || !slices.Equal(members, r.members) {
		r.called, r.members = called, members
		r.looked = time.Time{}
	}
}

// dirs returns the folders, the newest last.
func (r *run) dirs() (dirs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.members {
		dirs = append(dirs, m.folder.dir)
	}
	return dirs
}

// look returns the run as it is now. It starts to read the index of new shards, and the run keeps that from now on.
func (r *run) look() *snapshot {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, wasOpen := r.now, r.isOpen
	r.isOpen = true
	r.row.stop()
	if r.refresh() != before || !wasOpen {
		r.startIndexing()
	}
	return r.now
}

// refresh returns the run as its small files now describe it. It reads no shard. The caller holds the lock.
func (r *run) refresh() *snapshot {
	if r.now != nil && time.Since(r.looked) < lookEvery {
		return r.now
	}
	r.looked = time.Now()
	newest := len(r.members) - 1
	all := make([]*contents, len(r.members))
	for i, m := range r.members[:newest] {
		all[i] = m.folder.glance()
	}
	all[newest] = r.members[newest].folder.look()
	before := cmp.Or(r.now, &snapshot{course: &course{}})
	if slices.Equal(all, before.contents) && slices.Equal(r.members, before.course.members) && r.called == before.Called {
		return r.now
	}
	s := r.snapshotOf(all)
	s.course = before.course.renewed(r.members, all)
	if before.Policy.TokenizerHash == s.Policy.TokenizerHash {
		s.tok = before.tok
	} else if r.tok != nil && s.Policy.TokenizerHash != "" {
		s.tok = r.tok(s.Policy.TokenizerHash)
	}
	r.takePairs(s)
	r.publish(s)
	return r.now
}

// snapshotOf returns a snapshot with what the small files of the members say. The caller holds the lock.
func (r *run) snapshotOf(all []*contents) *snapshot {
	newest, dir := all[len(all)-1], r.members[len(all)-1].folder.dir
	s := &snapshot{
		File: newest.file, Manifest: newest.rows.Manifest, Running: newest.running, Last: newest.last, Measured: newest.measured,
		Notices: slices.Clip(newest.notices), Trouble: newest.trouble, Broken: newest.broken, Called: r.called, contents: all,
	}
	s.history = sync.OnceValues(func() ([]rundir.Progress, error) { return rundir.ProgressOverTime(dir, 300) })
	s.RunID = all[0].file.RunID
	for i, c := range slices.Backward(all[:len(all)-1]) {
		s.Last.Elapsed += c.last.Elapsed
		s.Manifest.Deleted += c.rows.Manifest.Deleted
		s.Broken = s.Broken || c.broken
		// A run that was killed before its first manifest has lost nothing.
		if c.trouble != "" && s.Trouble == "" && (c.broken || len(c.pairs) > 0) {
			s.Trouble = r.members[i].name() + ": " + c.trouble
		}
		// Most warnings come again after each restart, with other numbers. The newest stands for all.
		newer := s.Notices
		for _, w := range c.notices {
			if !slices.ContainsFunc(newer, func(have notice.Warning) bool { return isSameWarning(have, w) }) {
				w.Text = "In " + r.members[i].name() + ": " + w.Text
				s.Notices = append(s.Notices, w)
			}
		}
	}
	if s.IsEmpty() {
		s.Trouble = adviceForEmpty(dir)
	}
	return s
}

// isSameWarning ignores the texts, whose numbers differ from run to run.
func isSameWarning(a, b notice.Warning) bool { return a.Code == b.Code && a.Subject == b.Subject }

// IsEmpty reports whether the folder has no run, and no job is about to write one.
func (s *snapshot) IsEmpty() bool {
	return !s.Running && len(s.contents) == 1 && !s.contents[0].isRun
}

func adviceForEmpty(dir string) string {
	return fmt.Sprintf("There is no run in %s, nor in the folders up to %d levels below it. Name the folder that a job has written, "+
		"such as runs/quickstart or out/focus, or start a job with its output here. This page shows the run when it begins.", dir, maxDepth)
}

// A page waits at most patience for an index of at most soonBytes, so that a small run is whole at once.
const (
	patience  = 120 * time.Millisecond
	soonBytes = 16 << 20
)

// ready is look, but it waits a moment for the index of a small run.
func (r *run) ready() *snapshot {
	now := r.look()
	r.mu.Lock()
	done, left := r.indexing, int64(0)
	for _, p := range r.missing() {
		left += p.Bytes()
	}
	r.mu.Unlock()
	if done == nil || left > soonBytes {
		return now
	}
	select {
	case <-done:
	case <-time.After(patience):
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now
}

// takePairs gives s the pairs of its manifest. It forgets the indexes of other pairs, such as those of a run that was
// replaced. The caller holds the lock.
func (r *run) takePairs(s *snapshot) {
	indexes := map[string]index{}
	for i, c := range s.contents {
		m := &s.course.members[i]
		for _, p := range c.pairs {
			id := p.ID() + m.tag
			s.pairs = append(s.pairs, namedPair{p, id, m})
			if read, ok := r.indexes[id]; ok {
				indexes[id] = read
			}
		}
	}
	s.Pairs = len(s.pairs)
	r.indexes = indexes
}

// publish makes s the current snapshot, with the pairs that are indexed. The caller holds the lock.
func (r *run) publish(s *snapshot) {
	s.Parts, s.Damaged = nil, nil
	learned := map[rollout.TreeID]dataset.Use{}
	for _, p := range s.pairs {
		read, ok := r.indexes[p.id]
		if !ok {
			continue
		}
		if read.part == nil {
			s.Damaged = append(s.Damaged, read.damaged)
			continue
		}
		if read.hiddenBy != s.course {
			// An unchanged part keeps its pointer, and so the facts need not be counted again.
			if undone := s.course.undoneTrees(read.part, learned); !slices.Equal(undone, read.part.hidden) {
				read.part = read.part.hiding(undone)
			}
			read.hiddenBy = s.course
			r.indexes[p.id] = read
		}
		s.Parts = append(s.Parts, read.part)
	}
	s.course.learn(learned)
	s.Training = rundir.Training{Steps: s.course.steps, Uses: s.course.uses}
	s.Starts, s.Evaluations = s.course.starts, s.course.evaluations
	if r.now != nil && r.now.facts != nil && slices.Equal(r.now.Parts, s.Parts) {
		s.facts = r.now.facts
	} else {
		parts := s.Parts
		s.facts = sync.OnceValue(func() facts { return factsOf(parts) })
	}
	r.now = s
}

// startIndexing starts a goroutine if there are pairs without an index. The caller holds the lock.
func (r *run) startIndexing() {
	if r.indexing != nil || r.closed || len(r.missing()) == 0 {
		return
	}
	done := make(chan struct{})
	r.indexing = done
	go func() {
		defer close(done)
		for r.indexNext() {
		}
	}()
}

// missing returns the pairs without an index, the newest first.
func (r *run) missing() []namedPair {
	out := slices.DeleteFunc(slices.Clone(r.now.pairs), func(p namedPair) bool {
		_, ok := r.indexes[p.id]
		return ok
	})
	slices.Reverse(out)
	return out
}

// indexNext reads the index of one pair. It returns false if there is no more to do.
func (r *run) indexNext() bool {
	r.indexers <- struct{}{}
	defer func() { <-r.indexers }()
	r.mu.Lock()
	todo := r.missing()
	if len(todo) == 0 || r.closed {
		r.indexing = nil
		r.mu.Unlock()
		return false
	}
	r.mu.Unlock()
	var read index
	of := todo[0].of
	part, err := of.folder.rows.Load().Index(todo[0].Pair)
	if err != nil {
		read.damaged = err.Error()
		if of.tag != "" || !of.isHead() {
			read.damaged = of.name() + ": " + read.damaged
		}
	} else {
		read.part = pack(part)
		read.part.folder = of.folder
		read.part.addTag(of.tag)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(err, dataset.ErrDeleted) {
		r.looked = time.Time{} // the next page reads the manifest again
	}
	r.indexes[todo[0].id] = read
	next := *r.now
	r.publish(&next)
	return true
}

// close waits until nothing reads the run any more.
func (r *run) close() {
	r.mu.Lock()
	r.closed = true
	r.row.stop()
	readers := []chan struct{}{r.indexing, r.row.counting}
	r.mu.Unlock()
	for _, done := range readers {
		if done != nil {
			<-done
		}
	}
}

// called returns a name for each folder: its last part, or more parts if several folders have the same one.
// The name of the job would not do, because the runs that people compare are often of one job.
func called(dirs []string) []string {
	var paths []string
	for _, dir := range dirs {
		if abs, err := filepath.Abs(dir); err == nil {
			dir = abs
		}
		paths = append(paths, filepath.ToSlash(dir))
	}
	different := len(slices.Compact(slices.Sorted(slices.Values(paths))))
	for n := 1; ; n++ {
		var out []string
		for _, path := range paths {
			parts := strings.Split(path, "/")
			out = append(out, strings.Join(parts[max(0, len(parts)-n):], "/"))
		}
		if len(slices.Compact(slices.Sorted(slices.Values(out)))) == different {
			return out
		}
	}
}

// Ready reports whether each pair is indexed or damaged.
func (s *snapshot) Ready() bool { return len(s.Parts)+len(s.Damaged) == s.Pairs }

// Indexed counts the rollouts of Parts. A page and the events must count alike, or the page would announce new ones.
func (s *snapshot) Indexed() int {
	n := -s.foreign
	for _, p := range s.Parts {
		n += len(p.ids)
	}
	return n
}

// Loading reports whether the run has ended and a part of it is not indexed yet. A reader expects the whole of such a
// run, so its pages say that they are loading, and refresh themselves.
func (s *snapshot) Loading() bool { return !s.Running && !s.Ready() }

// Scripted reports whether the replies come from a script, and not from a model.
func (s *snapshot) Scripted() bool { return s.Policy.Kind == "scripted" }

// WhyUntrained explains the reason that a row gives for not being trained.
func (s *snapshot) WhyUntrained(invalid string) string {
	if invalid == dataset.InvalidInexact && s.Scripted() {
		return "scripted replies"
	}
	return whyUntrained(invalid)
}
