package dataset

import (
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// indexer builds a part: first from its nodes, then from its samples.
type indexer struct {
	*Part
	trees map[rollout.TreeID]int32
	nodes map[end]*nodeEntry
	// order has the ends in the order of the file.
	order []end
	// tree is the current tree, and counted has its turns that were counted.
	tree    rollout.TreeID
	counted map[place]bool
	// mistaken has those of these turns that have a mistake.
	mistaken map[place]mistakeTurn
	content  contentReader
	// folds has the folds of that tree that were counted, and rows the rows of the current rollout so far.
	folds map[foldPlace]bool
	rows  []*Sample
	// excerpted is the last tree whose excerpts are complete.
	excerpted rollout.TreeID
	// excerptAgent is the agent whose rows give the current tree its excerpts.
	excerptAgent string
	// excerptFolded says that the first row of that tree is a fold, so a manager may have acted before the first reply.
	excerptFolded bool
}

// end is where a rollout ended.
type end struct {
	tree rollout.TreeID
	node int32
}

// nodeEntry is what the rows of samples need to know about a node.
type nodeEntry struct {
	status string
	// micros is the time from the root to here.
	micros int64
	rows   bool
}

func (b *indexer) treeOf(id rollout.TreeID, batch int) *TreeEntry {
	at, ok := b.trees[id]
	if !ok {
		at = int32(len(b.Trees))
		b.trees[id], b.Trees = at, append(b.Trees, TreeEntry{ID: id, Batch: int32(batch)})
	}
	return &b.Trees[at]
}

func (b *indexer) node(batch int, n *Node) error {
	t := b.treeOf(n.Tree, batch)
	t.Nodes++
	t.Tokens += int(n.Tokens)
	at := end{n.Tree, n.Node}
	e := &nodeEntry{status: n.Status, micros: (n.Generate + n.Apply).Microseconds()}
	if parent := b.nodes[end{n.Tree, n.Parent}]; parent != nil {
		e.micros += parent.micros
	}
	b.nodes[at], b.order = e, append(b.order, at)
	if n.Server != "" && !strings.Contains(n.Server, ",") {
		s := b.Servers[n.Server]
		b.Servers[n.Server] = ServerTime{s.Tokens + int(n.Tokens), s.Micros + n.Generate.Microseconds()}
	}
	return nil
}

func (b *indexer) sample(batch int, s *Sample) error {
	t := b.treeOf(s.TreeID, 0)
	t.Task = s.TaskID
	t.Source = s.Info.Task.Source
	t.Draw = s.Info.Task.Draw
	t.GivenTurns = s.GivenTurns
	if s.Row == 0 {
		b.begin(batch, s)
	}
	if len(b.Rollouts) == 0 {
		return fmt.Errorf("rollout %s has no first row: %w", s.RolloutID, ErrIdentity)
	}
	e := &b.Rollouts[len(b.Rollouts)-1]
	if b.excerpted != t.ID {
		b.excerpts(t, s)
		// Pages number the rollouts without the probes, so the answer of a probe is replaced.
		if s.IsLastRow && !e.Probe {
			b.excerpted = t.ID
		}
	}
	if s.Kind != KindProbe {
		t.ZeroSpread = s.Info.ZeroSpread
	}
	e.Length = max(e.Length, int32(s.Len()))
	// One agent can be left out for its equal rewards while the others of its rollout are trained.
	onlyItsAgent := s.Info.Invalid == InvalidZeroSpread && s.Info.AgentRewards != nil && !s.Info.ZeroSpread
	if !s.Valid && !s.Unused() && !onlyItsAgent && e.Invalid == "" {
		e.Invalid = s.Info.Invalid
	}
	for _, span := range s.Spans {
		addName(&e.Versions, string(span.Version))
	}
	if t.ID != b.tree {
		b.tree = t.ID
		b.counted, b.folds = map[place]bool{}, map[foldPlace]bool{}
		b.mistaken = map[place]mistakeTurn{}
	}
	b.rows = append(b.rows, s)
	if s.IsLastRow {
		for _, err := range ErrorsOf(b.rows) {
			e.addError(err)
		}
		b.content.read(t, b.rows)
		b.countFolds(t, e)
	}
	for _, turn := range s.Info.Turns {
		b.turn(t, e, turn)
		if s.Advantages != nil && turn.N > 0 {
			e.Credited, e.Advantage = true, s.Advantage(turn)
		}
	}
	return nil
}

// begin adds the rollout of its first row.
func (b *indexer) begin(batch int, s *Sample) {
	e := Entry{ID: s.RolloutID, Tree: b.trees[s.TreeID], Probe: s.Kind == KindProbe, Rewound: s.Info.RewoundTo != nil, Stop: s.StopReason, Truncated: s.Truncated}
	e.AgentsScored = s.Info.AgentRewards != nil
	e.Hinted = s.Info.Hinted
	e.Hacked = s.Info.Hack != nil
	if reward := s.RolloutReward(); reward != nil {
		e.Scored, e.Reward = true, *reward
	}
	if estimated := s.Info.EstimatedReward; estimated != nil {
		e.ForStopped = *estimated - e.Reward
		e.StandsFor = s.standsFor()
	}
	if t := &b.Trees[e.Tree]; e.measures() {
		t.Scored, t.Reward = t.Scored+1, t.Reward+e.Reward+e.ForStopped
	}
	if len(s.Branch) > 0 {
		e.Node = s.Branch[len(s.Branch)-1]
	}
	if n := b.nodes[end{s.TreeID, e.Node}]; n != nil {
		n.rows, e.Micros = true, n.micros
		e.Failure, _ = strings.CutPrefix(n.status, statusFailed(""))
		if e.Failure == n.status {
			e.Failure = ""
		}
	}
	b.Rollouts = append(b.Rollouts, e)
	b.at.IDs, b.at.Batches = append(b.at.IDs, e.ID), append(b.at.Batches, int32(batch))
}

// countFolds counts the folds of a rollout after its last row, and once of its tree.
func (b *indexer) countFolds(t *TreeEntry, e *Entry) {
	for _, at := range foldPlaces(b.rows) {
		e.Folds++
		if !b.folds[at] {
			b.folds[at] = true
			t.Folds++
		}
	}
	b.rows = nil
}

// turn counts a turn of a rollout, and once of its tree.
func (b *indexer) turn(t *TreeEntry, e *Entry, turn TurnInfo) {
	e.Tokens += int32(turn.N)
	e.ToolCalls += int32(turn.ToolCalls)
	if turn.Fold == nil {
		e.Turns++
	}
	for _, a := range turn.Attempts {
		addName(&e.Tools, a.Name)
	}
	m := mistakeOf(turn)
	addName(&e.Mistakes, m.String())
	is := place{turn.Node, turn.Turn}
	if !b.counted[is] {
		b.counted[is] = true
		t.Turns++
		t.ToolCalls += turn.ToolCalls
	}
	if m.Cause != "" {
		b.countMistake(m, is)
	}
}

// mistakeOf returns the mistake of a turn. Its cause is empty if there is none.
func mistakeOf(t TurnInfo) Mistake {
	if t.Failure == nil || t.Failure.Class != rollout.FailureVisible {
		return Mistake{}
	}
	m := Mistake{Cause: t.Failure.Cause}
	for _, a := range t.Attempts {
		if m.Tool == "" || a.Status != rollout.ParseOK {
			m.Tool, m.Reason = a.Name, a.Reason
		}
	}
	return m
}

// oneWord writes a name without spaces.
func oneWord(name string) string { return strings.Join(strings.Fields(name), "_") }

// addName adds a name to a list in which a space follows each name.
func addName(list *string, name string) {
	if name == "" {
		return
	}
	name = oneWord(name) + " "
	if !strings.Contains(" "+*list, " "+name) {
		*list += name
	}
}

// finish adds the rollouts that failed before their first turn.
func (b *indexer) finish(notes unplayedTrees) {
	for _, at := range b.order {
		n := b.nodes[at]
		if n.rows || !failedStatus(n.status) {
			continue
		}
		if u, ok := notes[at.tree]; ok {
			t := &b.Trees[b.trees[at.tree]]
			t.Task = u.Task
			t.Source = u.Source
			t.Draw = u.Draw
			t.Error = u.Error
		}
		stop, cause, _ := strings.Cut(n.status, ":")
		e := Entry{Tree: b.trees[at.tree], Node: at.node, Stop: rollout.StopReason(stop), Failure: cause, Invalid: InvalidFailed}
		if cause != "" {
			// The note repeats the cause.
			e.addError(RolloutError{Cause: cause, Detail: strings.Replace(notes[at.tree].Error, cause+": ", "", 1)})
		}
		b.Rollouts = append(b.Rollouts, e)
	}
	b.Rollouts = slices.Clip(b.Rollouts)
	b.share()
}

// addSeconds gives each rollout its seconds, if the run has them.
func (b *indexer) addSeconds(notes secondsOfTrees) {
	for i := range b.Rollouts {
		e := &b.Rollouts[i]
		if s, ok := notes[b.Trees[e.Tree].ID][e.Node]; ok {
			e.Seconds = s
			e.Micros = int64(1e6 * s.Total())
		}
	}
}
