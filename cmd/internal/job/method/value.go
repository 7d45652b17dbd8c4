package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"focus/env/python"
	"focus/internal/batch/engine"
	"focus/internal/config/defaults"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// ValueConfig has the keys of a value model.
type ValueConfig struct {
	Config `yaml:",inline"`
	// Batch is the most nodes of one call. Default 32.
	Batch int `yaml:"batch" default:"32" resume:"free"`
	// Workers is the number of processes that load the file. They run nothing else. Default 1.
	Workers int `yaml:"workers" default:"1" resume:"free"`
	// Limit is the time limit of one call. Default 1m.
	Limit time.Duration `yaml:"limit" default:"1m" resume:"free"`
}

// Validate reports all invalid keys at once.
func (c ValueConfig) Validate() error {
	err := errors.Join(c.Config.Validate(), python.Config{Workers: c.Workers, Limit: c.Limit}.Validate())
	if c.Batch < 0 {
		err = errors.Join(err, fmt.Errorf("batch: %d is less than 0", c.Batch))
	}
	return err
}

// asyncBatches is how many batches an async value model gets at once in each of its processes.
const asyncBatches = 16

// Value is a value model in Python. It is safe for concurrent use.
type Value struct {
	scorer
	batches *batcher
	// hasScored says that the value model has called `score` once, so its nodes can no longer be batched across tasks.
	hasScored atomic.Bool
}

// valueNode is a node as a Python value model gets it. Nothing in it may reveal a reward or the ground truth.
type valueNode struct {
	Messages  []chatMessage[any] `json:"messages"`
	Text      string             `json:"text"`
	Done      bool               `json:"done"`
	Truncated bool               `json:"truncated"`
	Notes     *nodeNotes         `json:"notes,omitempty"`
}

type valueInput struct {
	Nodes     []json.RawMessage `json:"nodes"`
	Rehearsal bool              `json:"rehearsal"`
}

// NewValue loads a value model in processes of its own, because a GPU has no room for a copy in each worker.
func (j *Job) NewValue(ctx context.Context, c ValueConfig) (_ *Value, err error) {
	c.writtenLimit = c.Limit
	c = defaults.Fill(c)
	c.apart = python.Config{Workers: c.Workers, Limit: c.Limit}
	v := &Value{}
	v.function, err = j.load(ctx, "value", c.Config, &v.about)
	if err != nil {
		return nil, err
	}
	v.batches = &batcher{size: c.Batch, most: c.Workers, onSplit: v.warnOfSplit}
	if v.about.Async {
		v.batches.most *= asyncBatches
	}
	// A batch serves many rollouts, so its context must not be cancelled when one of them ends.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	v.batches.call = func(nodes []json.RawMessage) ([]*float64, error) { return v.call(life, valueInput{Nodes: nodes}) }
	j.closers = append(j.closers, func() error {
		end()
		v.batches.owned.Wait()
		return nil
	})
	return v, nil
}

func (v *Value) call(ctx context.Context, in valueInput) (values []*float64, err error) {
	asks := &scores{function: v.function, isRehearsal: in.Rehearsal}
	if in.Rehearsal {
		asks.with.Task = &rollout.Task{}
	}
	err = v.score(ctx, asks, in, &scorerResult{Numbers: &values})
	return values, err
}

func (v *Value) warnOfSplit(nodes int, err error) {
	v.job.warnings().Warn(notice.ValueBatch, fmt.Sprintf("the value model has failed on a batch of %d nodes, and on none of them alone: lower value.batch. The first error: %v", nodes, err))
}

// Estimate returns the value of each state in path, or nil where the value model gives none. from is the state before
// the path.
func (v *Value) Estimate(ctx context.Context, with engine.Access, from *rollout.State, path []rollout.State) ([]*float64, error) {
	if !v.hasScored.Load() {
		values, err := v.estimateInBatches(ctx, with.Log, from, path)
		if !errors.Is(err, errNeedsTask) {
			return values, err
		}
		v.hasScored.Store(true)
	}
	return v.estimateWithScores(ctx, with, from, path)
}

// estimateInBatches gets the values of a path through batches that all rollouts share. It logs each node by itself,
// because batches differ from run to run.
func (v *Value) estimateInBatches(ctx context.Context, log *replies.Answers, from *rollout.State, path []rollout.State) ([]*float64, error) {
	values := make([]*float64, len(path))
	keys := make([]replies.Key, len(path))
	var unknown []json.RawMessage
	var places []int
	for i := range path {
		s := &path[i]
		node, err := v.describe(from, s)
		if err != nil {
			return nil, err
		}
		from = s
		keys[i] = log.DecisionKey(v.version, digestOf(node))
		if !log.Get(keys[i], &values[i]) {
			unknown = append(unknown, node)
			places = append(places, i)
		}
	}
	got, err := v.batches.ask(ctx, unknown)
	for k, value := range got {
		values[places[k]] = value
		log.Put(keys[places[k]], value)
	}
	return values, err
}

func (v *Value) describe(parent, s *rollout.State) (json.RawMessage, error) {
	turns, err := s.Edge(*parent)
	if err != nil {
		return nil, err
	}
	notes := v.job.notesIn(turns)
	turns = repliesIn(turns)
	main := s.Episode().Main()
	messages := slices.Concat(main.Prompt, main.Completion())
	// Drop the observations after the last reply. A game can answer "Correct!" there, which the policy never reads and
	// which would reveal the reward.
	if n := len(main.Replies); n > 0 && s.Done() {
		messages = messages[:len(messages)-len(main.Replies[n-1].Observations)]
	}
	return json.Marshal(valueNode{forPython(messages), v.job.sampledText(turns...), s.Done(), s.Truncated || s.Reason().Truncated(), notes})
}

// Rehearse checks a value model at the start. It asks for the values of two made-up replies to a prompt, first together
// and then one alone, and warns if the value depends on the batch.
func (v *Value) Rehearse(ctx context.Context, prompt []rollout.Message) error {
	if len(prompt) == 0 {
		prompt = []rollout.Message{rollout.User(madeUp)}
	}
	var nodes []json.RawMessage
	for i := range min(2, v.batches.size) {
		text := strings.Repeat(madeUp+"\n\n", 2-i)
		// a node has only texts and booleans, so this cannot fail
		node, _ := json.Marshal(valueNode{Messages: forPython(append(slices.Clip(prompt), rollout.Assistant(text))), Text: text, Done: i == 0})
		nodes = append(nodes, node)
	}
	together, err := v.call(ctx, valueInput{nodes, true})
	if err == nil && len(nodes) > 1 {
		var alone []*float64
		alone, err = v.call(ctx, valueInput{nodes[1:], true})
		if err == nil && alone[0] != nil && together[1] != nil && *alone[0] != *together[1] {
			v.job.warnings().WarnAbout(notice.ValueBatch, "differs", fmt.Sprintf(
				"%s gives a node the value %v in a batch, and %v alone. Batches depend on timing, so the same job can give other training sequences next time. To avoid that, set value.batch to 1",
				v.path, *together[1], *alone[0]))
		}
	}
	return v.afterRehearsal(err, "made-up nodes", "A rollout in which that happens gets no reward")
}
