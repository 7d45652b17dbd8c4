package starts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// Earlier has the best conversation of each task that an earlier run has solved.
type Earlier struct{ best map[rollout.TaskID]candidate }

type candidate struct {
	messages []byte
	reward   float64
	// attach gives a picture its file. It is nil for a row of an export that has none.
	attach func(rollout.Picture) (rollout.Picture, error)
}

// conversation reads the messages with their pictures.
func (c candidate) conversation() ([]rollout.Message, error) {
	messages, err := taskfile.Messages(c.messages)
	if err != nil || c.attach == nil {
		return messages, err
	}
	for _, m := range messages {
		for i, p := range m.Pictures {
			m.Pictures[i].Picture, err = c.attach(p.Picture)
			if err != nil {
				return nil, err
			}
		}
	}
	return messages, nil
}

// betterThan prefers the higher reward, then the shorter text, and then the order of the bytes. So the order
// of the rows does not decide which conversation a task gets.
func (c candidate) betterThan(other candidate) bool {
	return cmp.Or(
		cmp.Compare(c.reward, other.reward),
		cmp.Compare(len(other.messages), len(c.messages)),
		slices.Compare(other.messages, c.messages),
	) > 0
}

// finder collects the successful rollouts of one source, and separately the successes of all other sources.
type finder struct {
	above       float64
	source      string
	own, others map[rollout.TaskID]candidate
	// hasSource says that the run has a rollout of that source, successful or not.
	hasSource bool
}

// Open reads [Config].From. If that has a source of this name, the others are left out.
func Open(ctx context.Context, c Config, source string) (*Earlier, error) {
	f := &finder{above: c.Above(), source: source, own: map[rollout.TaskID]candidate{}, others: map[rollout.TaskID]candidate{}}
	if err := f.read(ctx, c.From); err != nil {
		return nil, fmt.Errorf("tasks.start.from: %w", err)
	}
	// Two sources of a mixture can have different tasks with the same id, such as "0". So other sources
	// count only if the name is not in the run, as when that was a job without a mixture.
	best := f.own
	if !f.hasSource {
		best = f.others
	}
	if len(best) == 0 {
		return nil, fmt.Errorf("tasks.start.from: %s has no rollout with a reward above %v whose whole conversation is stored: name another run, or lower tasks.start.solved_above", c.From, f.above)
	}
	return &Earlier{best}, nil
}

// read adds the rollouts of the folder of a run, or of a file of focus export.
func (f *finder) read(ctx context.Context, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return f.readRun(ctx, path)
	}
	return f.readExport(ctx, path)
}

// add keeps a conversation if it is the best success of its task so far.
func (f *finder) add(source string, id rollout.TaskID, c candidate) {
	best := f.others
	if source == f.source {
		best = f.own
		f.hasSource = true
	}
	if c.reward <= f.above || !c.replaces(best[id]) {
		return
	}
	c.messages = slices.Clone(c.messages)
	best[id] = c
}

func (f *finder) readRun(ctx context.Context, dir string) error {
	run, err := dataset.Read(dir)
	if err != nil {
		return err
	}
	var rollouts rolloutReader
	pictures := picture.NewStore(dir)
	attach := func(p rollout.Picture) (rollout.Picture, error) { return pictures.Attach(p), nil }
	for s, err := range run.Samples() {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if one, ended := rollouts.read(s, f.above); ended {
			one.attach = attach
			f.add(s.Info.Task.Source, s.TaskID, one)
		}
	}
	return nil
}

func (f *finder) readExport(ctx context.Context, path string) (err error) {
	set, err := taskfile.Open(ctx, taskfile.Config{Paths: []string{path}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, set.Close()) }()
	longest, err := longestConversations(ctx, set)
	if err != nil {
		return err
	}
	for i := range set.Len() {
		text, err := set.Written(i)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		row := gjson.ParseBytes(text)
		id, messages := row.Get("task_id"), row.Get("messages")
		if !id.Exists() || !messages.Exists() {
			return fmt.Errorf("row %d of %s lacks task_id or messages: name the folder of a run, or a file of focus export", i+1, path)
		}
		if !worksOnTask(row) || row.Get("messages.#").Int() < longest[row.Get("rollout_id").Str] {
			continue
		}
		c, err := candidateOf(row)
		if err != nil {
			return fmt.Errorf("row %d of %s: %w", i+1, path, err)
		}
		// A row without the field counts as a success. The engine plays and scores the conversation before
		// any rollout starts from it.
		c.reward = rollout.MaxReward
		if reward := row.Get("reward"); reward.Exists() {
			c.reward = reward.Num
		}
		f.add(row.Get("source").Str, rollout.TaskID(id.String()), c)
	}
	return nil
}

// worksOnTask is false for the conversation of a subagent or of a fold, which does not solve the task.
func worksOnTask(row gjson.Result) bool {
	return row.Get("agent").Str == "" && row.Get("kind").Str != string(dataset.KindFold)
}

// longestConversations returns the most messages of a row, by rollout id. An export with the column `completion`
// can have a row for each reply, and only the longest one solves the task.
func longestConversations(ctx context.Context, set *taskfile.Set) (map[string]int64, error) {
	longest := map[string]int64{}
	for i := range set.Len() {
		text, err := set.Written(i)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		row := gjson.ParseBytes(text)
		if id := row.Get("rollout_id").Str; id != "" && row.Get("completion").Exists() && worksOnTask(row) {
			longest[strings.Clone(id)] = max(longest[id], row.Get("messages.#").Int())
		}
	}
	return longest, nil
}

// Of returns the conversation of a task, or nil.
func (e *Earlier) Of(id rollout.TaskID) (*rollout.Solved, error) {
	c, ok := e.best[id]
	if !ok {
		return nil, nil
	}
	messages, err := c.conversation()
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
