package cmd_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/env/countdown"
	"focus/env/notes"
	"focus/env/python"
	"focus/env/remote"
	"focus/env/reply"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/openai"
	"focus/policy/scripted"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/rollout"
	"focus/search"
)

// This file has the rows of [TestAWrapperBehavesAsItsPart] for policies, environments and strategies.

type countedPolicy struct {
	policy.Policy
	n *calls
}

func (w countedPolicy) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	w.n.Add(1)
	return w.Policy.Generate(ctx, p, sp)
}

type countedScript struct {
	*scripted.Policy
	*calls
}

func (w countedScript) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	w.Add(1)
	return w.Policy.Generate(ctx, p, sp)
}

// withTask gives a job one row as its tasks.
func withTask(t *testing.T, j cmd.Job, row string) cmd.Job {
	path := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(row+"\n"), 0o600))
	j.Keys = fmt.Sprintf("tasks: %q\n", path)
	return j
}

// shortTree is a job with a small tree of short replies, so that a real model plays it quickly.
func shortTree(t *testing.T) cmd.Job {
	j := sumsJob(t)
	j.Keys = "tasks: {count: 1}\n"
	j.Agent.MaxSteps = 2
	j.Agent.MaxTokens = 4
	j.Search = search.TreeGRPO{Trees: 1, Nodes: 1, Rounds: 1}
	return j
}

// servedModel runs `focus serve` until the test ends, and returns its address.
func servedModel(t *testing.T) string {
	printed, stderr := io.Pipe()
	code := make(chan int)
	go func() {
		code <- cmd.Run(t.Context(), cmd.Builtin(), []string{"serve", "--addr", "127.0.0.1:0"}, io.Discard, stderr)
	}()
	t.Cleanup(func() { assert.Equal(t, cmd.ExitDone, <-code) })
	line, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)
	require.NoError(t, printed.Close())
	require.Contains(t, line, "serving tinylm on http://")
	return strings.Fields(line)[3]
}

func closeAtEnd[T io.Closer](t *testing.T, part T) T {
	t.Cleanup(func() { assert.NoError(t, part.Close()) })
	return part
}

func policies() partKind[policy.Policy] {
	type part = policy.Policy
	return partKind[part]{
		put:      func(j *cmd.Job, p part) { j.Agent.Policy = p },
		embed:    func(p part) part { return struct{ policy.Policy }{p} },
		override: func(p part, n *calls) part { return countedPolicy{p, n} },
		rows: []partRow[part]{
			{name: "scripted", make: func(t *testing.T) (cmd.Job, part, []part) {
				// A tag in the prompt gives the task a policy of its own.
				j := withTask(t, talkJob(t), `{"prompt": "Talk, and write no <tool_call>."}`)
				j.Agent.Context = contexts.Segments{Tokens: 3}
				j.Search = search.Pairs{Roots: 2, Steps: 2}
				p := j.Agent.Policy.(*scripted.Policy)
				return j, p, []part{struct{ *scripted.Policy }{p}, countedScript{p, new(calls)}}
			}},
			{name: "tinylm", make: func(t *testing.T) (cmd.Job, part, []part) {
				p := closeAtEnd(t, checked(tinylm.NewPolicy(tinylm.PolicyConfig{})))
				return shortTree(t), p, []part{struct{ *tinylm.Policy }{p}}
			}},
			{name: "server", make: func(t *testing.T) (cmd.Job, part, []part) {
				slowtest.Mark(t)
				c := server.Defaults()
				c.URL = servedModel(t)
				p := closeAtEnd(t, checked(server.Open(t.Context(), c)))
				return shortTree(t), p, []part{struct{ *server.Policy }{p}}
			}},
			{name: "openai", make: func(t *testing.T) (cmd.Job, part, []part) {
				slowtest.Mark(t) // it loads the vocabulary of tiktoken
				p := checked(openai.Open(openai.Config{URL: chatAPI(t), Model: "m"}))
				return shortTree(t), p, []part{struct{ *openai.Policy }{p}}
			}},
		},
	}
}

// chatAPI returns the address of a chat API that always says the same.
func chatAPI(t *testing.T) string {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"choices": [{"finish_reason": "stop", "message": {"content": "Hm."}}]}`)
	}))
	t.Cleanup(api.Close)
	return api.URL
}

type countedEnv struct {
	env.Env
	n *calls
}

func (w countedEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	w.n.Add(1)
	return w.Env.Step(ctx, s, a)
}

type countedCalculator struct {
	*calculator.Family
	*calls
}

func (w countedCalculator) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	w.Add(1)
	return w.Family.Step(ctx, s, a)
}

// treeJob is [sumsJob] with one small tree, so that the environment must branch.
func treeJob(t *testing.T) cmd.Job {
	j := sumsJob(t)
	j.Keys = "tasks: {count: 1}\n"
	j.Search = search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1}
	return j
}

const counterInPython = `
class Counter:
    def reset(self, **row):
        self.calls = 0

    def calculator(self, expression: str) -> str:
        """Counts the calls."""
        self.calls += 1
        return str(self.calls)

    def get_reward(self):
        return self.calls
`

// echoServer is a protocol whose sessions count the replies.
func echoServer() remote.Protocol {
	return remote.Protocol{
		Name:  "echo",
		Probe: func(context.Context) (env.Abilities, error) { return env.Abilities{Unscored: true}, nil },
		Open: func(_ context.Context, task rollout.Task) (*remote.Session, error) {
			replies := 0
			return &remote.Session{
				Messages: task.Messages,
				Close:    func() error { return nil },
				Reply: func(context.Context, string) (remote.Result, error) {
					replies++
					return remote.Result{Result: fmt.Sprint(replies)}, nil
				},
			}, nil
		},
	}
}

// scoredByLength is [treeJob] with a prompt and a reward, for an environment that has neither.
func scoredByLength(t *testing.T) cmd.Job {
	j := withTask(t, treeJob(t), `{"prompt": "Talk."}`)
	j.Rewards = []reward.Reward{reward.Func("length", func(_ context.Context, s reward.Sample) (float64, error) {
		return float64(len(s.Episode().Replies[0].Content)), nil
	})}
	return j
}

func environments() partKind[env.Env] {
	type part = env.Env
	return partKind[part]{
		put:      func(j *cmd.Job, e part) { j.Agent.Env = e },
		embed:    func(e part) part { return struct{ env.Env }{e} },
		override: func(e part, n *calls) part { return countedEnv{e, n} },
		rows: []partRow[part]{
			{name: "tools", make: func(t *testing.T) (cmd.Job, part, []part) {
				j := talkJob(t)
				e := j.Agent.Env.(*env.ToolEnv[struct{}])
				return j, e, []part{struct{ *env.ToolEnv[struct{}] }{e}}
			}},
			{name: "calculator", make: func(t *testing.T) (cmd.Job, part, []part) {
				j := treeJob(t)
				j.Search = smallRewind() // it needs the mistakes that the calculator names
				e := j.Agent.Env.(*calculator.Family)
				return j, e, []part{struct{ *calculator.Family }{e}, &struct{ calculator.Family }{*e}, countedCalculator{e, new(calls)}}
			}},
			{name: "countdown", make: func(t *testing.T) (cmd.Job, part, []part) {
				e := checked(countdown.New(countdown.Config{}))
				return treeJob(t), e, []part{struct{ *countdown.Family }{e}}
			}},
			{name: "notes", make: func(t *testing.T) (cmd.Job, part, []part) {
				e := checked(notes.New(notes.Config{}))
				return treeJob(t), e, []part{struct{ *notes.Family }{e}}
			}},
			{name: "reply", make: func(t *testing.T) (cmd.Job, part, []part) {
				j := scoredByLength(t)
				j.Agent.Context = contexts.Segments{Tokens: 30}
				return j, reply.Env{}, []part{struct{ reply.Env }{}, struct{ *reply.Env }{&reply.Env{}}}
			}},
			{name: "remote", make: func(t *testing.T) (cmd.Job, part, []part) {
				e := remote.New(echoServer(), remote.Config{})
				t.Cleanup(func() { assert.NoError(t, e.Abilities().Close()) })
				return scoredByLength(t), e, []part{struct{ *remote.Env }{e}}
			}},
			{name: "python", make: func(t *testing.T) (cmd.Job, part, []part) {
				slowtest.Mark(t)
				host := closeAtEnd(t, python.New(python.Config{}))
				e := host.Env(python.EnvConfig{Path: pythonFile(t, counterInPython)}, 0)
				return withTask(t, treeJob(t), `{"prompt": "Count."}`), e, []part{struct{ *python.World }{e}}
			}},
		},
	}
}

type countedStrategy struct {
	strategist
	n *calls
}

func (w countedStrategy) Strategy() search.Strategy {
	w.n.Add(1)
	return w.strategist.Strategy()
}

type countedFunc struct {
	search.Func
	*calls
}

func (w countedFunc) Strategy() search.Strategy {
	w.Add(1)
	return w.Func.Strategy()
}

func smallRewind() search.Rewind {
	return search.Rewind{Size: 3, When: "any_fails", Rewinds: 1, Branches: 2}
}

// rewardedFork plays two rollouts, and then one more than their rewards add up to.
func rewardedFork(_ context.Context, t *search.FuncTree) error {
	paths, err := t.Expand(search.Fork{From: t.Root.Times(2)})
	if err != nil {
		return err
	}
	first, _ := paths[0].End().Reward()
	second, _ := paths[1].End().Reward()
	_, err = t.Expand(search.Fork{From: t.Root.Times(1 + int(first+second))})
	return err
}

// builtInStrategies returns a small one of each kind, each followed by structs that embed its concrete type.
func builtInStrategies() map[string][]strategist {
	group := search.Group{Size: 2}
	pairs := search.Pairs{Roots: 2, Steps: 1}
	spo := search.SPOTree{Widths: []int{2, 2}, Segment: 1}
	grpo := search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1, Keep: 2}
	vine := search.VinePPO{Chains: 2, Probes: 1, Steps: 2}
	beam := search.Beam{Keep: 2, Children: 2, Rank: search.ByEstimate, Score: search.MeanSurprise{}}
	rewind := smallRewind()
	untilSolved := smallRewind()
	untilSolved.UntilSolved = true
	untilSolved.When = search.DefaultRewind().When
	own := search.Func{Run: forkOnce}
	rewarded := search.Func{Run: rewardedFork, ReadsRewards: true}
	arpo := search.DefaultARPO()
	best := search.DefaultBestFirst()
	puct := search.DefaultPUCT()
	refine := search.DefaultValueRefinement()
	treePO := search.DefaultTreePO()
	treeRL := search.DefaultTreeRL()
	pilot := checked(search.Spread{Pilot: 2, UntilSpread: 6}.On(search.Group{Size: 4}.Strategy()))
	return map[string][]strategist{
		"group":            {group, struct{ search.Group }{group}, struct{ *search.Group }{&group}},
		"pilot":            {pilot},
		"pairs":            {pairs, struct{ search.Pairs }{pairs}},
		"spo-tree":         {spo, struct{ search.SPOTree }{spo}},
		"tree-grpo":        {grpo, struct{ search.TreeGRPO }{grpo}},
		"vineppo":          {vine, struct{ search.VinePPO }{vine}},
		"beam":             {beam, struct{ search.Beam }{beam}},
		"rewind":           {rewind, struct{ search.Rewind }{rewind}},
		"until solved":     {untilSolved},
		"func":             {own, struct{ search.Func }{own}, struct{ *search.Func }{&own}, countedFunc{own, new(calls)}},
		"func with reward": {rewarded},
		"arpo":             {arpo, struct{ search.ARPO }{arpo}},
		"best-first":       {best, struct{ search.BestFirst }{best}},
		"puct":             {puct, struct{ search.PUCT }{puct}},
		"value-refinement": {refine, struct{ search.ValueRefinement }{refine}},
		"treepo":           {treePO, struct{ search.TreePO }{treePO}},
		"treerl":           {treeRL, struct{ search.TreeRL }{treeRL}},
	}
}

// searchJob is a job that each strategy can play.
func searchJob(t *testing.T, s strategist) cmd.Job {
	j := treeJob(t)
	j.Search = s
	j.Agent.MaxSteps = 3
	if s.Strategy().Segments() {
		j.Agent.Context = contexts.Segments{Tokens: 60}
	}
	if s.Strategy().Values() {
		j.Value = valueInGo
	}
	return j
}

func strategies() partKind[strategist] {
	k := partKind[strategist]{
		put:      func(j *cmd.Job, s strategist) { j.Search = s },
		embed:    func(s strategist) strategist { return struct{ strategist }{s} },
		override: func(s strategist, n *calls) strategist { return countedStrategy{s, n} },
	}
	for name, forms := range builtInStrategies() {
		k.rows = append(k.rows, partRow[strategist]{name: name, make: func(t *testing.T) (cmd.Job, strategist, []strategist) {
			return searchJob(t, forms[0]), forms[0], forms[1:]
		}})
	}
	return k
}

// eachPass returns s with another allocator in each pass.
func eachPass(s search.Strategy, wrap func(search.Allocator) search.Allocator) search.Strategy {
	s.Passes = slices.Clone(s.Passes)
	for i, p := range s.Passes {
		s.Passes[i].Allocator = wrap(p.Allocator)
	}
	return s
}

type countedAllocator struct {
	search.Allocator
	n *calls
}

func (w countedAllocator) Open(v *search.View) search.Selector {
	w.n.Add(1)
	return w.Allocator.Open(v)
}

// embedConcrete returns a struct that embeds the type of a, if that is one of those that a job looks for.
func embedConcrete(a search.Allocator) search.Allocator {
	switch a := a.(type) {
	case search.Func:
		return struct{ *search.Func }{&a}
	case search.Roots:
		return struct{ search.Roots }{a}
	case search.Beam:
		return &struct{ search.Beam }{a}
	}
	return a
}

// allocatorsOfStrategies wraps the allocator of each pass of the built-in strategies.
func allocatorsOfStrategies() partKind[search.Strategy] {
	type part = search.Strategy
	k := partKind[part]{
		put: func(j *cmd.Job, s part) { j.Search = s },
		embed: func(s part) part {
			return eachPass(s, func(a search.Allocator) search.Allocator { return struct{ search.Allocator }{a} })
		},
		override: func(s part, n *calls) part {
			return eachPass(s, func(a search.Allocator) search.Allocator { return countedAllocator{a, n} })
		},
	}
	for name, forms := range builtInStrategies() {
		k.rows = append(k.rows, partRow[part]{name: name, make: func(t *testing.T) (cmd.Job, part, []part) {
			s := forms[0].Strategy()
			return searchJob(t, s), s, []part{eachPass(s, embedConcrete)}
		}})
	}
	return k
}

// selectorWrapper wraps each selector that an allocator opens.
type selectorWrapper struct {
	search.Allocator
	wrap func(search.Selector) search.Selector
}

func (w selectorWrapper) Open(v *search.View) search.Selector { return w.wrap(w.Allocator.Open(v)) }

type countedSelector struct {
	search.Selector
	n *calls
}

func (w countedSelector) Next() (search.Pick, bool) {
	w.n.Add(1)
	return w.Selector.Next()
}

// selectors wraps the selectors that wait between their rounds, and those that tell the engine which nodes they are
// done with. The others have no more than the methods of the interface.
func selectors() partKind[search.Strategy] {
	type part = search.Strategy
	each := func(s part, wrap func(search.Selector) search.Selector) part {
		return eachPass(s, func(a search.Allocator) search.Allocator { return selectorWrapper{a, wrap} })
	}
	k := allocatorsOfStrategies()
	k.embed = func(s part) part {
		return each(s, func(inner search.Selector) search.Selector { return struct{ search.Selector }{inner} })
	}
	k.override = func(s part, n *calls) part {
		return each(s, func(inner search.Selector) search.Selector { return countedSelector{inner, n} })
	}
	k.rows = slices.DeleteFunc(k.rows, func(row partRow[part]) bool {
		return !slices.Contains([]string{"rewind", "until solved", "func", "func with reward", "beam", "tree-grpo"}, row.name)
	})
	return k
}
