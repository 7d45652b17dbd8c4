package starts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/rollout"
)

// Earlier has the best conversation of each task that an earlier run has solved.
type Earlier struct{ best map[rollout.TaskID]candidate }

type candidate struct {
	messages []byte
	reward   float64
}

// finder collects the successes of one source, and apart from them those of all others.
type finder struct {
	above       float64
	source      string
	own, others map[rollout.TaskID]candidate
	// named says that the run has that source.
	named bool
}

// Open reads [Config].From. If that has a source of this name, the others are left out.
func Open(ctx context.Context, c Config, source string) (*Earlier, error) {
	f := &finder{above: c.Above(), source: source, own: map[rollout.TaskID]candidate{}, others: map[rollout.TaskID]candidate{}}
	info, err := os.Stat(c.From)
	switch {
	case err != nil:
	case info.IsDir():
		err = f.readRun(ctx, c.From)
	default:
		err = f.readExport(ctx, c.From)
	}
	if !f.named {
		f.own = f.others
	}
	if err == nil && len(f.own) == 0 {
		err = fmt.Errorf("%s has no rollout with a reward above %v and without a fold: name another run, or lower tasks.start.solved_above", c.From, f.above)
	}
	if err != nil {
		return nil, fmt.Errorf("tasks.start.from: %w", err)
	}
	return &Earlier{f.own}, nil
}

// add prefers the higher reward, and then the shorter text. The order of the rows does not matter.
func (f *finder) add(source string, id rollout.TaskID, c candidate) {
	to := f.others
	if source == f.source {
		to, f.named = f.own, true
	}
	old, known := to[id]
	better := cmp.Or(cmp.Compare(old.reward, c.reward), cmp.Compare(len(c.messages), len(old.messages)), slices.Compare(c.messages, old.messages)) < 0
	if c.reward <= f.above || known && !better {
		return
	}
	if _, err := taskfile.Messages(c.messages); err == nil { // otherwise a fold or a broken call is in the way
		c.messages = slices.Clone(c.messages)
		to[id] = c
	}
}

func (f *finder) readRun(ctx context.Context, dir string) error {
	run, err := dataset.Read(dir)
	if err != nil {
		return err
	}
	var whole candidate
	folded := false
	for s, err := range run.Samples() {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		// After a fold no row has the whole conversation.
		folded = folded || slices.ContainsFunc(s.Spans, func(at dataset.Span) bool { return at.ContextVersion > 0 })
		if s.Kind == dataset.KindTask && s.Agent == "" && !s.Unused() && s.Reward != nil {
			whole = candidate{s.Messages, *s.Reward}
		}
		if !s.IsLastRow {
			continue
		}
		if folded {
			whole.messages = nil
		}
		f.add(s.Info.Task.Source, s.TaskID, whole)
		whole, folded = candidate{}, false
	}
	return nil
}

func (f *finder) readExport(ctx context.Context, path string) (err error) {
	set, err := taskfile.Open(ctx, taskfile.Config{Paths: []string{path}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, set.Close()) }()
	for i := range set.Len() {
		text, err := set.Written(i)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		row := gjson.GetManyBytes(text, "task_id", "messages", "source", "agent", "reward")
		if !row[0].Exists() || !row[1].Exists() {
			return fmt.Errorf("row %d of %s lacks task_id or messages: name the folder of a run, or a file of focus export", i+1, path)
		}
		c := candidate{[]byte(row[1].Raw), row[4].Num}
		if !row[4].Exists() {
			c.reward = rollout.MaxReward // playing it will tell
		}
		if row[3].Str == "" {
			f.add(row[2].Str, rollout.TaskID(row[0].String()), c)
		}
	}
	return nil
}

// Of returns the conversation of a task, or nil.
func (e *Earlier) Of(id rollout.TaskID) (*rollout.Solved, error) {
	c, ok := e.best[id]
	if !ok {
		return nil, nil
	}
	messages, err := taskfile.Messages(c.messages)
	if err != nil {
		return nil, fmt.Errorf("tasks.start.from: task %s: %w", id, err)
	}
	return &rollout.Solved{Messages: messages}, nil
}

// Hash names the conversations.
func (e *Earlier) Hash() (hash string) {
	for _, id := range slices.Sorted(maps.Keys(e.best)) {
		hash = rollout.DeriveID(hash, string(id), string(e.best[id].messages))
	}
	return hash
}
