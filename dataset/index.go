package dataset

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/rollout"
)

// Pair has the shards with one number, which have the same groups. One of them can be
// missing, because a shard without rows does not exist.
type Pair struct {
	Number         int
	Samples, Nodes *Shard
}

// Bytes returns the size of both shards.
func (p Pair) Bytes() int64 {
	n := int64(0)
	for _, s := range []*Shard{p.Samples, p.Nodes} {
		if s != nil {
			n += s.Bytes
		}
	}
	return n
}

// ID returns a name for the content of both shards.
func (p Pair) ID() string {
	var id []string
	for _, s := range []*Shard{p.Samples, p.Nodes} {
		if s != nil {
			id = append(id, s.SHA256[:min(len(s.SHA256), 32)])
		}
	}
	return strings.Join(id, "-")
}

// Pairs returns the shards of the manifest in their order.
func (m Manifest) Pairs() []Pair {
	var out []Pair
	for i := range m.Shards {
		t, number, _ := m.Shards[i].parse()
		if len(out) == 0 || out[len(out)-1].Number != number {
			out = append(out, Pair{Number: number})
		}
		p := &out[len(out)-1]
		if t == tableSamples {
			p.Samples = &m.Shards[i]
		} else {
			p.Nodes = &m.Shards[i]
		}
	}
	return out
}

// Part is the index of a pair of shards: it has the numbers of each rollout, and the
// places of its rows, but only excerpts of text.
type Part struct {
	Pair Pair
	// Rollouts are in the order of the files. Those that failed before their first turn
	// have no row and come last.
	Rollouts []Entry
	Trees    []TreeEntry
	// Mistakes has the mistakes of the policy that it got a message about.
	Mistakes map[Mistake]MistakeTurns
	// Servers has what each server did.
	Servers map[string]ServerTime

	at places
}

// Entry has the numbers of a rollout.
type Entry struct {
	// ID is empty if the rollout has no row.
	ID rollout.RolloutID
	// Tree is an index of Part.Trees. Node is where the rollout ended.
	Tree, Node int32
	// Probe says that the rollout only estimates a value.
	Probe bool
	// Rewound says that it is a branch of a failed rollout, so its reward does not measure the model.
	Rewound bool
	// Hinted is [Info].Hinted. Such a reward does not measure the model either.
	Hinted bool
	// Scored says that there is a reward.
	Scored  bool
	success bool
	Reward  float64
	// ForStopped is what the rollout adds to a sum of rewards for the paths that a lot has stopped in its place. It is
	// [Info].EstimatedReward minus Reward.
	ForStopped float64
	// StandsFor is the number of those paths. A success counts for them too.
	StandsFor float64
	// AgentsScored says that its agents have rewards of their own, which its rows have.
	AgentsScored bool
	// Credited says that there is an advantage. Advantage is that of the last turn.
	Credited  bool
	Advantage float32
	Stop      rollout.StopReason
	Truncated bool
	// Hacked says that its rows have [Info].Hack.
	Hacked bool
	// Failure is the cause if the infrastructure failed.
	Failure string
	// Errors has a line for that failure, and for each error of the environment or a reward; see [Entry.ErrorExcerpts].
	Errors string
	// Invalid says why a row of the rollout is not trained.
	Invalid string
	// Turns does not count the turns of folds. Folds counts the rewrites of the context, with or without notes.
	Turns, Folds, ToolCalls int32
	// Tokens is the number of sampled tokens, and Length that of the longest row.
	Tokens, Length int32
	// Micros is the total of Seconds, in microseconds. If the run has no Seconds, it is the
	// time of the model and of the environment along the branch.
	Micros  int64
	Seconds rollout.Seconds
	// Tools and Mistakes are names, each followed by a space. See [Mistake.String].
	Tools, Mistakes string
	// Versions has the versions of the weights that sampled its tokens, in their order, each followed by a space.
	Versions string
}

// TreeEntry has the numbers of a tree. It counts a shared turn once, also those of value
// probes.
type TreeEntry struct {
	ID rollout.TreeID
	// Task can be empty in older runs, if every rollout failed before its first turn.
	Task rollout.TaskID
	// Source and Draw are those of [TaskInfo].
	Source string
	Draw   int
	// Prompt, Truth and Answer are excerpts on one line: of the user's message, of the task's ground truth, and
	// of the last reply in the first rollout. Of a reply with tool calls, Answer has only the calls.
	Prompt, Truth, Answer string
	// Picture is the hash of the first picture in that message of the user, if it has one.
	Picture string
	// Error says why a rollout failed before its first turn, if one did.
	Error string
	// Scored counts the rollouts with a reward, without value probes, rewound and hinted ones, and Reward is their sum.
	Scored                   int32
	Reward                   float64
	ZeroSpread               bool
	Nodes                    int32
	Tokens, ToolCalls, Folds int
	// Turns counts the turns of the tree's rows, also those of folds.
	Turns int32
	// Content has hashes of the task's prompt, ground truth and columns, by which focus tells apart tasks with the same
	// id. It is zero for a tree without rows.
	Content [5]uint32
	// Batch has its first node.
	Batch int32
	// GivenTurns is [Sample].GivenTurns. It is 0 for a tree without rows.
	GivenTurns int32
}

// Mistake is a mistake of the policy. Tool and Reason are empty if they are not known.
type Mistake struct{ Cause, Tool, Reason string }

// String returns the name that a query finds, without quotes, such as tool_refused:calculator. It is
// empty if there is no mistake.
func (m Mistake) String() string {
	parts := slices.DeleteFunc([]string{m.Cause, m.Tool, m.Reason}, func(s string) bool { return s == "" })
	return unquoted(strings.Join(parts, ":"))
}

// MistakeTurns says where a mistake was made.
type MistakeTurns struct {
	// Turns counts the turns. It counts a shared turn once.
	Turns int
	// Holders has a pair for each turn and each rollout that has it: the number of the turn, from 0, and the index of
	// the rollout. It is in the order of the rollouts.
	Holders [][2]int32
}

// ServerTime is what a server did for a part.
type ServerTime struct {
	Tokens int
	Micros int64
}

// layouts are those of a pair.
type layouts struct{ Samples, Nodes layout }

// places says where the rows of each rollout are.
type places struct {
	layouts
	IDs idList
	// Batches has the batch of the first row of each rollout.
	Batches []int32
}

// Index returns the index of a pair. It is read from the cache of the user if it is there.
func (r *Run) Index(p Pair) (*Part, error) {
	// A cached index does not say that a file is missing.
	if part := r.cached(p); part != nil && r.have(p) {
		return part, nil
	}
	b := &indexer{
		Part:  &Part{Pair: p, Mistakes: map[Mistake]MistakeTurns{}, Servers: map[string]ServerTime{}},
		trees: map[rollout.TreeID]int32{}, nodes: map[end]*nodeEntry{},
	}
	var err error
	if p.Nodes != nil {
		if b.at.Nodes, err = scanShard(r, tableNodes, *p.Nodes, readNodes, b.node); err != nil {
			return nil, err
		}
	}
	if p.Samples != nil {
		if b.at.Samples, err = scanShard(r, tableSamples, *p.Samples, r.readSamples, b.sample); err != nil {
			return nil, err
		}
	}
	b.finish(readNotes[unplayed](r, unplayedDir, p.Number))
	b.addSeconds(readNotes[map[int32]rollout.Seconds](r, secondsDir, p.Number))
	b.markSuccesses()
	b.applyJobToContents()
	b.keep()
	return b.Part, nil
}

// have reports whether the files of a pair exist and have the right size.
func (r *Run) have(p Pair) bool {
	for _, s := range []*Shard{p.Samples, p.Nodes} {
		if s == nil {
			continue
		}
		if info, err := os.Stat(filepath.Join(r.Dir, filepath.FromSlash(s.Name))); err != nil || info.Size() != s.Bytes {
			return false
		}
	}
	return true
}

// Parts iterates over the index of each pair of the run, and holds one at a time. It stops after an error.
func (r *Run) Parts() iter.Seq2[*Part, error] {
	return func(yield func(*Part, error) bool) {
		for _, pair := range r.Manifest.Pairs() {
			p, err := r.Index(pair)
			if errors.Is(err, ErrDeleted) {
				continue
			}
			if !yield(p, err) || err != nil {
				return
			}
		}
	}
}

// Indexes returns all of [Run.Parts] at once. That takes some hundred bytes for each rollout.
func (r *Run) Indexes() ([]*Part, error) {
	var out []*Part
	for p, err := range r.Parts() {
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

// Rows returns the rows of rollout i of a part; nil if it has none. It reads only their record
// batches.
func (r *Run) Rows(p *Part, i int) ([]*Sample, error) {
	if i >= len(p.at.IDs) {
		return nil, nil
	}
	return r.rowsOf(p.Pair, p.at, i)
}

func (r *Run) rowsOf(pair Pair, l places, i int) ([]*Sample, error) {
	from, to := l.batches(i, i+1)
	rows, err := rowsAt(r, *pair.Samples, l.Samples, from, to, r.readRollout(l.IDs[i]))
	if err == nil && len(rows) == 0 {
		err = fmt.Errorf("read %s: %w: it does not have rollout %s", pair.Samples.Name, ErrDamaged, l.IDs[i])
	}
	return rows, err
}

// batches returns the range of batches that have the rows of the rollouts from from to to.
func (l places) batches(from, to int) (first, last int) {
	if to < len(l.Batches) {
		return int(l.Batches[from]), int(l.Batches[to]) + 1
	}
	return int(l.Batches[from]), len(l.Samples.Batches)
}
