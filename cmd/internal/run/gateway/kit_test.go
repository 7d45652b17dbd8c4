package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/dataset"
	"focus/policy/scripted"
	"focus/rollout"
)

type obj = map[string]any

// rig is a session over a scripted policy, which records what it was sent.
type rig struct {
	*testing.T
	g      *Gateway
	model  *Model
	s      *Session
	policy *scripted.Policy

	mu sync.Mutex
	// script answers in place of next, if it is set.
	script scripted.Script
	next   string
	sent   map[int64]rollout.Tokens
	last   string
}

type setup struct {
	agent.Config
	Rules
	window int
}

func open(t *testing.T, with ...setup) *rig {
	r, c := &rig{T: t, sent: map[int64]rollout.Tokens{}}, append(with, setup{})[0]
	r.policy = scripted.NewWindow(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		r.mu.Lock()
		r.sent[call.Sampling.Seed], r.last = call.Prompt.Tokens, call.Text()
		script, next := r.script, r.next
		r.mu.Unlock()
		if script != nil {
			return script(ctx, call)
		}
		return says(next), nil
	}, cmp.Or(c.window, 1<<16))
	c.Policy, c.MaxSteps = r.policy, cmp.Or(c.MaxSteps, 100)
	var err error
	r.model, err = NewModel(c.Config, c.Rules)
	require.NoError(t, err)
	r.g, err = Listen()
	require.NoError(t, err)
	r.s = r.session("task")
	t.Cleanup(func() { require.NoError(t, r.g.Close()) })
	return r
}

func (r *rig) session(task rollout.TaskID) *Session {
	return r.g.Open(r.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: task}, Branch: "0"})
}

func says(text string) []rollout.TokenID { return append(scripted.Encode(text), scripted.IMEnd) }

func (r *rig) will(text string, script scripted.Script) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next, r.script = text, script
}

// prompt returns the text of the last prompt.
func (r *rig) prompt() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

const chatPath = "/v1/chat/completions"

// post sends a request. The status is 0 if no answer came.
func post(ctx context.Context, s *Session, path string, body any, header ...string) (int, string) {
	data, ok := body.([]byte)
	if !ok {
		data, _ = json.Marshal(body)
	}
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, s.URL()+path, bytes.NewReader(data))
	req.Header.Set("Authorization", "Bearer "+s.Key())
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

func tool(name string) obj {
	return obj{"type": "function", "function": obj{"name": name, "parameters": obj{"type": "object"}}}
}

func body(messages ...obj) obj {
	return obj{"messages": messages, "tools": []obj{tool("f"), tool("g")}}
}

func with(o obj, key string, value any) obj {
	out := obj{key: value}
	for k, v := range o {
		if k != key {
			out[k] = v
		}
	}
	return out
}

func user(text any) obj      { return obj{"role": "user", "content": text} }
func system(text any) obj    { return obj{"role": "system", "content": text} }
func assistant(text any) obj { return obj{"role": "assistant", "content": text} }

func call(arguments string) string {
	return "<tool_call>\n{\"name\": \"f\", \"arguments\": " + arguments + "}\n</tool_call>"
}

func callOf(reply obj, i int) obj { return reply["tool_calls"].([]any)[i].(obj) }

func result(reply obj, i int, text string) obj {
	return obj{"role": "tool", "tool_call_id": callOf(reply, i)["id"], "content": text}
}

func messageOf(answer string) obj {
	m, _ := gjson.Get(answer, "choices.0.message").Value().(obj)
	return m
}

// ask lets the policy say a text, and returns the message that the program gets.
func (r *rig) ask(text string, request obj, header ...string) obj {
	r.Helper()
	r.will(text, nil)
	status, answer := post(r.Context(), r.s, chatPath, request, header...)
	require.Equal(r, http.StatusOK, status, answer)
	return messageOf(answer)
}

func (r *rig) chat(text string, messages ...obj) obj {
	r.Helper()
	return r.ask(text, body(messages...))
}

// ended is a finished rollout with its rows.
type ended struct {
	rollout.State
	rows []*dataset.Sample
}

// end finishes the session. It checks that each row has the ids that the policy was sent, that each sampled
// id is in one row or counted, and that the writer takes the rows.
func (r *rig) end() ended {
	r.Helper()
	s, err := r.s.Finish(rollout.StopAnswered, nil)
	require.NoError(r, err)
	s.Settled = &rollout.Transition{Done: true, Outcome: new(1.0)}
	rows := written(r.T, s)
	trained, turns := 0, map[int64]bool{}
	for _, row := range rows {
		for _, t := range row.Info.Turns {
			require.Equal(r, r.sent[t.Seed].Slice(), row.TokenIDs[:t.At])
			require.False(r, turns[t.Seed], "a turn is in two rows")
			turns[t.Seed] = true
		}
		require.Equal(r, (ended{State: s}).turnOf(row).Unused() != "", row.Unused())
		for _, m := range row.LossMask {
			trained += int(m)
		}
	}
	require.Len(r, turns, int(r.policy.Calls())-s.Counts["cancelled"])
	require.Equal(r, s.Counts["tokens.trained"], trained)
	require.Equal(r, s.Generated(), trained+s.Counts["tokens.superseded"]+s.Counts["tokens.undelivered"])
	require.Len(r, rows, s.Counts["rows"])
	return ended{s, rows}
}

// written returns the rows of a rollout whose edges end at the states, after the writer has checked them.
func written(t *testing.T, states ...rollout.State) []*dataset.Sample {
	t.Helper()
	tree := dataset.Tree{ID: "tree", Group: "group", Task: states[0].Task, Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}}}
	for i, s := range states {
		tree.Nodes = append(tree.Nodes, dataset.Checkpoint{Parent: int32(i), State: s, Rollout: "rollout"})
	}
	rows, err := dataset.Build(tree)
	require.NoError(t, err)
	w, err := dataset.Create(dataset.Config{Dir: t.TempDir(), Metadata: dataset.Metadata{RunID: "run"}})
	require.NoError(t, err)
	samples := make([]*dataset.Sample, len(rows.Samples))
	for i, s := range rows.Samples {
		samples[i] = new(*s)
	}
	require.NoError(t, w.Write(rows))
	require.NoError(t, w.Close())
	return samples
}

// shape describes each row by its agent, its kind, why it is not valid, and its number of turns.
func (e ended) shape() string {
	var out []string
	for _, row := range e.rows {
		turn := e.turnOf(row)
		mark := turn.Agent + strings.Repeat("t", len(row.Info.Turns))
		if row.Kind == dataset.KindFold {
			mark = turn.Agent + "fold"
		}
		if !row.Valid {
			mark = row.Info.Invalid
		}
		out = append(out, mark)
	}
	return strings.Join(out, " ")
}

func (e ended) turnOf(row *dataset.Sample) *rollout.Turn {
	return slices.Collect(e.Turns())[row.Info.Turns[0].Turn]
}
