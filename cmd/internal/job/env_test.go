package job

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/envtest"
	"focus/internal/config"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// withEnv returns the registry of the other tests with the environment e, a strategy that branches
// and a context manager that rewrites the conversation.
func withEnv(script scripted.Script, e env.Env) *Registry {
	r := registry(script)
	config.Register(&r.Envs, "tested", "", func(Deps, none) (env.Env, error) { return e, nil })
	config.Register(&r.Managers, "keep_recent", "", func(Deps, none) (contexts.Manager, error) {
		return contexts.KeepRecent{Trigger: contexts.PromptTokens{Max: 100}, Keep: 2}, nil
	})
	config.Register(&r.Strategies, "tree-grpo", "", func(Deps, none) (search.Strategy, error) {
		s := search.TreeGRPO{Trees: 2, Nodes: 6, Rounds: 1}.Strategy()
		s.BranchPoints = rollout.EveryDecision{}
		return s, nil
	})
	return r
}

// treeJob plays 3 trees of 14 rollouts, which branch at every turn.
func treeJob(t *testing.T) string {
	t.Helper()
	rows := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(rows, []byte("{\"id\":\"a\",\"prompt\":\"x\"}\n{\"id\":\"b\",\"prompt\":\"y\"}\n{\"id\":\"c\",\"prompt\":\"z\"}\n"), 0o600))
	return fmt.Sprintf("seed: 5\ntasks: {path: %q}\nenv: {kind: tested}\npolicy: {kind: scripted}\nsearch: {kind: tree-grpo}\nagent: {max_steps: 5}\nrun: {concurrency: 16}\n", rows)
}

func opened(t *testing.T, r *Registry, text string, set ...string) *Live {
	t.Helper()
	p, err := Parse(r, "job.yaml", []byte(text), set)
	require.NoError(t, err)
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l
}

func call(tool string, arguments any) []rollout.TokenID {
	b, err := json.Marshal(arguments)
	if err != nil {
		panic(err)
	}
	return reply(fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", tool, b))
}

func reply(text string) []rollout.TokenID { return append(scripted.Encode(text), scripted.IMEnd) }

// noting notes a word or answers. This depends only on the seed of the request.
func noting(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	if c.Sampling.Seed%5 == 0 {
		return reply("done"), nil
	}
	return call("note", map[string]string{"word": fmt.Sprint("w", c.Sampling.Seed%1_000_003)}), nil
}

// samplesOf returns the rows of a finished run.
func samplesOf(t *testing.T, dir string) []*dataset.Sample {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	var out []*dataset.Sample
	for s, err := range run.Samples() {
		require.NoError(t, err)
		out = append(out, s)
	}
	return out
}

func nodesOf(t *testing.T, dir string) []*dataset.Node {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	var out []*dataset.Node
	for n, err := range run.Nodes() {
		require.NoError(t, err)
		out = append(out, n)
	}
	return out
}

// seesOwnNotesAlone checks that a rollout only sees the words that it noted itself.
func seesOwnNotesAlone(t *testing.T, s *dataset.Sample) {
	t.Helper()
	var said []struct {
		Role      rollout.Role
		Content   string
		ToolCalls []struct {
			Function struct{ Arguments struct{ Word string } }
		} `json:"tool_calls"`
	}
	require.NoError(t, json.Unmarshal(s.Messages, &said), "%s", s.Messages)
	var words []string
	for _, m := range said {
		for _, c := range m.ToolCalls {
			words = append(words, c.Function.Arguments.Word)
		}
		if m.Role == rollout.RoleTool {
			require.Equal(t, strings.Join(words, " "), m.Content, "rollout %s", s.RolloutID)
		}
	}
}

func allClosed(t *testing.T, w *envtest.Sessions) {
	t.Helper()
	made, open := w.Count()
	require.Positive(t, made)
	require.Zero(t, open, "sessions are open still, of %d", made)
	require.NoError(t, w.Misused())
}
