// Package viewtest writes runs for the tests of package view. It samples nothing: it makes up the turns, so
// that a run of 100,000 rollouts takes seconds.
package viewtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// Special is the id that ends a message. Every other id is a byte of text.
const Special rollout.TokenID = 256

// Letters is the tokenizer of these runs: each byte is a token.
type Letters struct{}

// Hash is the hash of Letters in run.json.
const Hash = "letters"

func (Letters) Bytes(id rollout.TokenID) []byte {
	if id == Special {
		return []byte("<|end|>")
	}
	return []byte{byte(id)}
}

func (Letters) Special(id rollout.TokenID) bool { return id == Special }

// Run describes a run.
type Run struct {
	ID   string
	Name string
	// Strategy and Estimator are the stored ids.
	Strategy, Estimator string
	// Tasks is the number of tasks, and Size that of the rollouts of each.
	Tasks, Size int
	// Text returns the question of a task, the first reply, the answer of the tool and the last reply.
	// Default: short sentences.
	Text func(task, member int) [4]string
	// Pictures returns the picture after the question, and the one after the answer of the tool. Default: none.
	Pictures func(task, member int) (asked, answered rollout.Picture)
	// Tool is the name of the tool. Default: add.
	Tool string
	// Arguments is the JSON of the tool call. Default: {}.
	Arguments string
	// Reward returns the reward of a rollout. Default: 1 for the even ones, except in task 0.
	Reward func(task, member int) float64
	// Refuse reports whether the tool refuses a second call of a rollout. Fold makes notes of the first turns.
	Refuse func(task, member int) bool
	Fold   bool
	// Agents each take one turn of their own in each rollout.
	Agents []string
	// Edit changes a tree before it is written. It can be nil.
	Edit func(task int, t *dataset.Tree)
	// ShardBytes is like that of [dataset.Config]. With Open, the run is not complete.
	ShardBytes int
	Open       bool
	// Driven says that a trainer has asked for the rollouts.
	Driven bool
}

func encode(text string) []rollout.TokenID {
	out := make([]rollout.TokenID, 0, len(text)+1)
	for _, b := range []byte(text) {
		out = append(out, rollout.TokenID(b))
	}
	return append(out, Special)
}

// render appends the ids of a message. A picture has three times the id Special.
func render(to rollout.Tokens, m rollout.Message) rollout.Tokens {
	for text, p := range m.Parts() {
		if p != nil {
			to = to.AppendPicture(*p, []rollout.TokenID{Special}, []rollout.TokenID{Special, Special, Special})
			continue
		}
		to = to.Append(encode(text)[:len(text)]...)
	}
	return to.Append(Special)
}

func (r Run) toolResult(text string) rollout.Message {
	return rollout.Message{Role: rollout.RoleTool, Name: r.Tool, Content: text}
}

// Write writes the run to dir.
func (r Run) Write(dir string) error {
	r.Tool = cmp.Or(r.Tool, "add")
	if r.Text == nil {
		r.Text = func(task, member int) [4]string {
			return [4]string{fmt.Sprintf("Add something to %d.", task), fmt.Sprintf("I add %d and %d.", task, member), fmt.Sprint(task + member), fmt.Sprintf("It is %d.", task+member*(member%2))}
		}
	}
	if r.Reward == nil {
		r.Reward = func(task, member int) float64 { return float64(min(task, 1) * (1 - member%2)) }
	}
	about := dataset.Metadata{RunID: rollout.RunID(r.ID), Model: "made", TokenizerSHA256: Hash, Strategy: r.Strategy, Estimator: r.Estimator}
	w, err := dataset.Create(dataset.Config{Dir: dir, ShardBytes: r.ShardBytes, Metadata: about})
	if err != nil {
		return err
	}
	for task := range r.Tasks {
		rows, err := dataset.Build(r.tree(task))
		if err != nil {
			return err
		}
		if err := w.Write(rows); err != nil {
			return err
		}
	}
	if err := r.describe(dir); err != nil {
		return err
	}
	if r.Open {
		return w.Seal()
	}
	return w.Close()
}

// describe writes run.json and metrics.jsonl.
func (r Run) describe(dir string) error {
	about := fmt.Sprintf(`{"run_id": %q, "name": %q, "tasks": %d, "driven": %t, "config": {"name": %q, "search": {"kind": "group", "size": %d}}, "policy": {"tokenizer_sha256": %q}}`,
		r.ID, r.Name, r.Tasks, r.Driven, r.Name, r.Size, Hash)
	if err := os.WriteFile(filepath.Join(dir, "run.json"), []byte(about), 0o600); err != nil {
		return err
	}
	for i := range 10 {
		n := r.Tasks * r.Size * (i + 1) / 10
		if err := Measure(dir, rundir.Progress{Elapsed: float64(i + 1), Tasks: r.Tasks, Rollouts: r.Tasks * r.Size, Finished: n, Scored: n, Solved: n / 2, Successes: tally.Successes{Above: 0.5, Scored: n, Count: n / 2}, Reward: float64(n / 2), Tokens: int64(20 * n)}); err != nil {
			return err
		}
	}
	return nil
}

// Measure appends a line to metrics.jsonl.
func Measure(dir string, p rundir.Progress) error {
	f, err := os.OpenFile(filepath.Join(dir, "metrics.jsonl"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(f).Encode(p); err != nil {
		return err
	}
	return f.Close()
}

func (r Run) tree(task int) dataset.Tree {
	id := fmt.Sprintf("%s-%d", r.ID, task)
	text := r.Text(task, 0)
	t := dataset.Tree{
		ID: rollout.TreeID(rollout.DeriveID("tree", id)), Group: rollout.GroupID(rollout.DeriveID("group", id)),
		Task:  rollout.Task{ID: rollout.TaskID(fmt.Sprintf("task-%d", task)), Truth: json.RawMessage(`"made up"`)},
		Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent, Visits: r.Size}},
	}
	for member := range r.Size {
		text = r.Text(task, member)
		reward := r.Reward(task, member)
		question, answer := rollout.User(text[0]), r.toolResult(text[2])
		if r.Pictures != nil {
			asked, answered := r.Pictures(task, member)
			question, answer = question.WithPicture(asked), answer.WithPicture(answered)
		}
		state := r.talk(t.Task, text, question, answer, reward, r.Refuse != nil && r.Refuse(task, member))
		t.Nodes = append(t.Nodes, dataset.Checkpoint{
			State: state, Visits: 1, Value: &reward, Allocator: "roots", Advantages: slices.Repeat([]float64{reward - 0.5}, state.Len()), Weight: 1,
			Rollout: rollout.RolloutID(rollout.DeriveID("rollout", id, fmt.Sprint(member))),
		})
	}
	if r.Edit != nil {
		r.Edit(task, &t)
	}
	return t
}

// talk is a rollout of a call and an answer, with a refused call or a fold between them.
func (r Run) talk(task rollout.Task, text [4]string, question, answer rollout.Message, reward float64, refused bool) rollout.State {
	call := rollout.ToolCall{ID: "call_0", Name: r.Tool, Arguments: json.RawMessage(cmp.Or(r.Arguments, `{}`))}
	calling := func(prefix rollout.Tokens, covers int) *rollout.Turn {
		t := turn(prefix, text[1], covers)
		t.Attempts = []rollout.Attempt{{Status: rollout.ParseOK, Call: call}}
		t.Transition = &rollout.Transition{Action: rollout.Calls{Calls: []rollout.ToolCall{call}}, ToolCalls: 1}
		return t
	}
	says := func(answer rollout.Message) []rollout.Message {
		return []rollout.Message{{Role: rollout.RoleAssistant, Content: text[1], ToolCalls: []rollout.ToolCall{call}}, answer}
	}
	before := calling(render(rollout.Tokens{}, question), 2)
	s := rollout.NewState(task, []rollout.Message{question}, nil, nil).WithMessages(says(answer)...).WithTurn(before)
	prompt := render(before.Context, answer)
	if refused {
		again := calling(prompt, 4)
		again.Transition.Failure = &rollout.Failure{Class: rollout.FailureVisible, Cause: "tool_refused"}
		s, prompt = s.WithMessages(says(r.toolResult("refused"))...).WithTurn(again), again.Context.Append(encode("refused")...)
	}
	if r.Fold {
		record := rollout.User("Write notes: ").WithContentOf(question).WithContentOf(rollout.User(" ")).WithContentOf(answer)
		notes := turn(render(rollout.Tokens{}, record), "notes", 0)
		notes.Tag, notes.Accepted, notes.Replaced = rollout.TagFold, true, rollout.Span{Start: 1, End: s.Messages.Len()}
		s = s.WithTurn(notes).Rewritten([]rollout.Message{rollout.User("notes")})
		prompt = rollout.NewTokens(encode("notes")...)
	}
	for _, name := range r.Agents {
		help := turn(rollout.NewTokens(encode("Help, "+name)...), "I helped.", 0)
		help.Agent, help.Transition = name, &rollout.Transition{Action: rollout.Text{Content: "I helped."}}
		s = s.WithTurn(help)
	}
	last := turn(prompt, text[3], 0)
	last.Transition = &rollout.Transition{Action: rollout.Text{Content: text[3]}, Done: true, Stop: rollout.StopAnswered, Outcome: &reward}
	s = s.WithMessages(rollout.Assistant(text[3]))
	last.Covers, last.ContextVersion = s.Messages.Len(), s.ContextVersion
	return s.WithTurn(last)
}

func turn(prefix rollout.Tokens, text string, covers int) *rollout.Turn {
	ids := encode(text)
	logprobs := make([]float32, len(ids))
	for i := range logprobs {
		logprobs[i] = -0.1 * float32(i%10)
	}
	t := rollout.NewTurn(prefix, rollout.Completion{
		Tokens: ids, Logprobs: logprobs, LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Matched: Special,
		Versions: []rollout.VersionSpan{{Version: "v1", End: len(ids)}}, Exact: true, Server: "made",
	})
	t.Sampling = rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 64}
	t.Timing = rollout.Timing{Started: time.Unix(1_700_000_000, 0), Generate: 3 * time.Millisecond}
	t.Status, t.Covers = rollout.ParseOK, covers
	return t
}
