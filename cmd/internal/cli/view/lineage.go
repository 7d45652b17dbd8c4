package view

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"focus/internal/batch/rundir"
	"focus/rollout"
)

// trainingNumber returns the N of a folder train-N, and 0 for any other folder.
func trainingNumber(dir string) int {
	digits, found := strings.CutPrefix(filepath.Base(dir), "train-")
	n, err := strconv.Atoi(digits)
	if !found || err != nil || n < 1 || strconv.Itoa(n) != digits {
		return 0
	}
	return n
}

// candidate is a run train-N, with all that says which run it continues.
type candidate struct {
	folder *folder
	origin rundir.Origin
	*trained
}

// member is a run with its place in a training.
type member struct {
	folder *folder
	// tag ends the ids of its trees, rollouts and evaluations on the pages, because two runs can have the same ids. It
	// is empty for the first run.
	tag string
	// parent is the run that has trained its first weights, in so many steps as from says. It is nil for the first run.
	parent *folder
	from   int
	// shift turns the numbers of its steps into those of the training.
	shift int
	// keeps is its last step whose weights the training still builds on.
	keeps int
	// isOnLine says that it is the run with the newest weights, or one of the ancestors of that run.
	isOnLine bool
	// isGuess says that parent is only the newest of several runs that had reached the step.
	isGuess bool
	// isUnplaced says that the run has no origin and no batch. It stands with the run before it, and changes nothing.
	isUnplaced bool
	// isUninterrupted is that of [rundir.Origin].
	isUninterrupted bool
}

func (m member) name() string { return filepath.Base(m.folder.dir) }

// isHead reports whether the run has the newest weights.
func (m member) isHead() bool { return m.keeps == math.MaxInt }

// alone returns the members of a run that no other one continues.
func alone(f *folder) []member { return []member{{folder: f, keeps: math.MaxInt, isOnLine: true}} }

// trainingsOf returns the members of each training, the oldest first. A run belongs to the training whose weights it
// has begun with. A run that begins with the first step, or with weights from elsewhere, begins a training.
func trainingsOf(runs []candidate) (trainings [][]member) {
	// A number is used again after its run was deleted, so the time counts first. Runs without one are older.
	runs = slices.SortedFunc(slices.Values(runs), func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.origin.Began, b.origin.Began), trainingNumber(a.folder.dir)-trainingNumber(b.folder.dir))
	})
	var earlier []placed
	trainingOf := map[*folder]int{}
	for _, c := range runs {
		m := c.placeAfter(earlier)
		earlier = append(earlier, placed{m, c.origin.ID, c.steps})
		if m.parent == nil {
			trainingOf[m.folder] = len(trainings)
			trainings = append(trainings, []member{m})
			continue
		}
		m.tag = "-" + strconv.Itoa(trainingNumber(m.folder.dir))
		at := trainingOf[m.parent]
		trainingOf[m.folder] = at
		trainings[at] = append(trainings[at], m)
	}
	for _, members := range trainings {
		cutAtCheckpoints(members)
	}
	return trainings
}

// placed is an earlier run, which a later one may continue.
type placed struct {
	member
	id    string
	steps []rundir.Step
}

// placeAfter finds the run that c continues. It takes the best evidence that c has: the id of that run, or else a
// batch that its state names, or else the number of its first step.
func (c candidate) placeAfter(earlier []placed) member {
	m := member{folder: c.folder, from: c.origin.Step, isUninterrupted: c.origin.Uninterrupted}
	hasOrigin := c.origin.ID != ""
	var first rundir.Step
	if len(c.steps) > 0 {
		first = c.steps[0]
	}
	if !hasOrigin {
		m.from = max(0, first.Number-1)
	}
	switch {
	case c.origin.After != "":
		if at := slices.IndexFunc(earlier, func(p placed) bool { return p.id == c.origin.After }); at >= 0 {
			m.parent = earlier[at].folder
		}
	case !hasOrigin && len(c.steps) == 0:
		if len(earlier) > 0 {
			m.parent, m.isUnplaced = earlier[len(earlier)-1].folder, true
		}
	case first.After != "":
		m.placeByBatch(first, earlier)
	// Without an origin, only the first line of steps.jsonl tells the start, and output.max_mib can have deleted it.
	case m.from > 0 && (hasOrigin || first.TrainerStep != nil && first.Updates <= 1):
		m.placeByStep(earlier)
	}
	return m
}

// placeByBatch finds the newest run with the last batch before the state that the job has loaded.
func (m *member) placeByBatch(first rundir.Step, earlier []placed) {
	for _, p := range slices.Backward(earlier) {
		last, found := batchWith(p.steps, first.After)
		if !found || first.TrainerStep != nil && last.Number > m.from {
			continue
		}
		m.parent = p.folder
		if first.TrainerStep != nil {
			return
		}
		// The job has counted updates of the weights, and to load the checkpoint can be one more. If there are
		// still more between the two batches, the first lines of steps.jsonl are deleted.
		m.from = last.Number + p.shift
		m.shift = p.shift
		if first.Updates-last.Updates <= 2 {
			m.shift = m.from + 1 - first.Number
		}
		return
	}
}

func batchWith(steps []rundir.Step, tree rollout.TreeID) (rundir.Step, bool) {
	at := slices.IndexFunc(steps, func(s rundir.Step) bool { return slices.Contains(s.Taken, tree) })
	if at < 0 {
		return rundir.Step{}, false
	}
	return steps[at], true
}

// placeByStep finds the newest run that has trained the step of the checkpoint. A trainer names its checkpoints by
// their steps, so that run has written the checkpoint last.
func (m *member) placeByStep(earlier []placed) {
	var reached, near []*folder
	for _, p := range earlier {
		if len(p.steps) == 0 || p.from >= m.from {
			continue
		}
		// A batch can serve several steps, and an asynchronous trainer is a step ahead of its batches.
		last, stride := p.steps[len(p.steps)-1].Number, 1
		for i := 1; i < len(p.steps); i++ {
			stride = max(stride, p.steps[i].Number-p.steps[i-1].Number)
		}
		switch {
		case m.from < last+stride:
			reached = append(reached, p.folder)
		case m.from == last+stride:
			near = append(near, p.folder)
		}
	}
	if all := slices.Concat(near, reached); len(all) > 0 {
		m.parent = all[len(all)-1]
		m.isGuess = len(reached) > 1 || len(reached) == 0
	}
}

// cutAtCheckpoints says how much of each run stays. If train-1 has reached step 7, and train-2 goes on from its step
// 4, train-1 keeps 4 steps. If train-3 then goes on from step 6 of train-1, train-1 keeps 6 and train-2 none.
func cutAtCheckpoints(members []member) {
	at := map[*folder]*member{}
	var head *member
	for i := range members {
		m := &members[i]
		at[m.folder] = m
		if !m.isUnplaced {
			head = m
		}
	}
	keeps := math.MaxInt
	for m := head; m != nil; m = at[m.parent] {
		m.isOnLine, m.keeps = true, keeps
		if m.isUninterrupted {
			keeps = min(keeps, m.from+1) // the trainer still has the batches that it got for its next step
		} else {
			keeps = min(keeps, m.from)
		}
	}
	for i := range members {
		switch m := &members[i]; {
		case m.isUnplaced:
			m.keeps = -1
		case !m.isOnLine:
			m.keeps = min(m.from, at[m.parent].keeps)
		}
	}
}
