package cmd_test

import (
	"context"
	"fmt"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/env/countdown"
	"focus/env/notes"
	"focus/env/python"
	"focus/env/remote"
	"focus/env/reply"
	"focus/env/terminal"
	"focus/policy"
	"focus/policy/openai"
	"focus/policy/scripted"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

func checked[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// talkJob is a chat of six replies and a final answer, in a window that is too small for all of them.
func talkJob(t *testing.T) cmd.Job {
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, []byte(`{"prompt": "Talk."}`+"\n"), 0o644))
	speak := func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode(fmt.Sprint("Well, ", uint64(c.Sampling.Seed)%7)), scripted.IMEnd), nil
	}
	talk := checked(env.NewToolEnv(env.ToolConfig[struct{}]{
		Nudge:  strings.Repeat("Go on. ", 100),
		Answer: func(_ struct{}, reply string) float64 { return float64(strings.Count(reply, "3")) },
		Score:  func(struct{}) float64 { return 0 },
	}))
	return cmd.Job{
		Agent:  agent.Config{Policy: scripted.NewWindow(speak, 4400), Env: talk, MaxSteps: 6},
		Search: search.Group{Size: 2},
		Keys:   fmt.Sprintf("tasks: %q", tasks),
		Log:    new(strings.Builder),
	}
}

type strategist interface {
	Validate() error
	Strategy() search.Strategy
}

// digestOf plays talkJob with one part replaced.
func digestOf(t *testing.T, part any) (string, error) {
	j := talkJob(t)
	switch part := part.(type) {
	case policy.Policy:
		j.Agent.Policy = part
	case env.Env:
		j.Agent.Env = part
	case contexts.Manager:
		j.Agent.Context = part
	case contexts.Trigger:
		j.Agent.Context = checked(contexts.NewKeepRecent(2, part))
	case credit.Method:
		j.Credit.Method = part
	case strategist:
		j.Search = part
	}
	report, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
	return report.Digest, err
}

// literal is a part that a user has written without a constructor.
type literal struct {
	// pointer points to it. The test also plays the value, if that is a part.
	pointer any
	// like gives the same rows. With nil, only the value and the pointer are compared.
	like any
	// refusal is in the error, if there must be one.
	refusal string
}

func literals() []literal {
	third := contexts.Base{Trigger: contexts.Turns{Every: 3}}
	return []literal{
		{pointer: &scripted.Policy{}, refusal: "scripted.New"},
		{pointer: &server.Policy{}, refusal: "server.Open"},
		{pointer: &openai.Policy{}, refusal: "openai.Open"},
		{pointer: &tinylm.Policy{}, refusal: "tinylm.NewPolicy"},

		{pointer: &env.ToolEnv[int]{}, refusal: "env.NewToolEnv"},
		{pointer: &calculator.Family{}, refusal: "calculator.New"},
		{pointer: &countdown.Family{}, refusal: "countdown.New"},
		{pointer: &notes.Family{}, refusal: "notes.New"},
		{pointer: &python.World{Whole: true}, refusal: "python.Host.Env"},
		{pointer: &remote.Env{}, refusal: "remote.New"},
		{pointer: &terminal.Env{}, refusal: "terminal.New"},
		{pointer: &reply.Env{}, refusal: "reward"},

		{pointer: &contexts.Base{}, like: contexts.AppendOnly{}},
		{pointer: &contexts.AppendOnly{}},
		{pointer: &contexts.List{}, like: contexts.AppendOnly{}},
		{pointer: &contexts.Segments{Tokens: 3}, like: contexts.Segments{Tokens: 3}},
		{pointer: &contexts.KeepRecent{Base: third, Keep: 2}, like: checked(contexts.NewKeepRecent(2, third.Trigger))},
		{pointer: &contexts.Summarize{}, like: checked(contexts.NewSummarize(contexts.SummarizeConfig{}))},
		{pointer: &contexts.Summarize{Base: third}, like: checked(contexts.NewSummarize(contexts.SummarizeConfig{Trigger: third.Trigger}))},
		{pointer: &contexts.MaskObservations{}, like: checked(contexts.NewMaskObservations(contexts.MaskConfig{}))},
		{pointer: &contexts.MaskObservations{Trigger: contexts.Turns{}}, like: checked(contexts.NewMaskObservations(contexts.MaskConfig{Trigger: contexts.Turns{}}))},
		{pointer: &contexts.PrefixSummary{}, like: checked(contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{}))},
		{pointer: &contexts.ContextTools{}, like: checked(contexts.NewContextTools())},
		{pointer: &contexts.Workspace{}, like: checked(contexts.NewWorkspace(env.MemoryConfig{}))},

		{pointer: &contexts.Turns{Every: 2}},
		{pointer: &contexts.PromptTokens{}},
		{pointer: &contexts.StateCounter{}, refusal: "calls_"},
		{pointer: &contexts.AnyOf{}, like: contexts.NewAnyOf()},
		{pointer: new(contexts.NewAnyOf(&contexts.Turns{Every: 2})), like: contexts.Turns{Every: 2}},

		{pointer: &search.ARPO{}}, {pointer: &search.Beam{}}, {pointer: &search.BestFirst{}}, {pointer: &search.Group{}},
		{pointer: &search.Pairs{}}, {pointer: &search.PUCT{}}, {pointer: &search.ValueRefinement{}}, {pointer: &search.Rewind{}},
		{pointer: &search.SPOTree{}}, {pointer: &search.Strategy{}}, {pointer: &search.TreeGRPO{}}, {pointer: &search.TreePO{}},
		{pointer: &search.TreeRL{}}, {pointer: &search.VinePPO{}}, {pointer: &search.Func{}},

		{pointer: &credit.Chain{}}, {pointer: &credit.Broadcast{}}, {pointer: &credit.Redistribute{}}, {pointer: &credit.Combine{}},
		{pointer: &credit.FoldShape{}}, {pointer: new(credit.DefaultFoldShape())}, {pointer: &credit.Func{}}, {pointer: &credit.GAE{}}, {pointer: &credit.Mistake{}},
		{pointer: &credit.Pairs{}}, {pointer: &credit.Shrunk{}}, {pointer: &credit.Subgroup{}}, {pointer: &credit.TD{}},
		{pointer: &credit.TreeGRPO{}}, {pointer: &credit.TreeRL{}}, {pointer: &credit.TurnFunc{}},
	}
}

// isPart reports whether digestOf can play v.
func isPart(v any) bool {
	switch v.(type) {
	case policy.Policy, env.Env, contexts.Manager, contexts.Trigger, credit.Method, strategist:
		return true
	}
	return false
}

func TestALiteralWorksOrIsRefused(t *testing.T) {
	for _, c := range literals() {
		t.Run(fmt.Sprintf("%T", c.pointer), func(t *testing.T) {
			forms := []any{c.pointer}
			if value := reflect.ValueOf(c.pointer).Elem().Interface(); isPart(value) {
				forms = append(forms, value)
			}
			if c.like != nil {
				forms = append(forms, c.like)
			}
			var digests []string
			for _, part := range forms {
				digest, err := digestOf(t, part)
				t.Logf("%T %.8s %.150v", part, digest, err)
				if c.refusal != "" {
					assert.ErrorContains(t, err, c.refusal, "%T", part)
				}
				digests = append(digests, digest)
			}
			assert.Len(t, slices.Compact(slices.Clone(digests)), 1, "%v", digests)
		})
	}
}

// Otherwise the test above would compare managers that have done nothing.
func TestTheManagersOfTheLiteralsAct(t *testing.T) {
	whole := checked(digestOf(t, contexts.AppendOnly{}))
	for _, part := range []any{&contexts.Summarize{}, &contexts.MaskObservations{}, &contexts.PrefixSummary{}, &contexts.ContextTools{}, &contexts.Workspace{}, &contexts.Turns{}} {
		assert.NotEqual(t, whole, checked(digestOf(t, part)), "%T", part)
	}
}

func allocators() []search.Allocator {
	return []search.Allocator{
		search.Roots{}, search.Levels{}, search.RandomNodes{}, search.Probes{}, search.UncertainPlaces{PerTree: 1, Branches: 1},
		search.ARPO{}, search.Beam{}, search.BestFirst{}, search.TreePO{},
	}
}

func TestAnAllocatorWorksAsALiteral(t *testing.T) {
	for _, a := range allocators() {
		j := talkJob(t)
		j.Agent.Context = contexts.Segments{Tokens: 3}
		j.Search = search.Strategy{Name: "own", Passes: []search.Pass{{Allocator: search.Roots{Count: 2}}, {Allocator: a}}, Budget: search.Cost{Leaves: 4}}
		_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		assert.NoError(t, err, "%T", a)
	}
}

func TestAnEmptyStructNamesItsConstructor(t *testing.T) {
	_, err := new(agent.Agent).Play(t.Context(), agent.Expansion{})
	assert.ErrorContains(t, err, "agent.New")
	_, err = new(agent.Agent).Start(t.Context(), rollout.Task{}, "0")
	assert.ErrorContains(t, err, "agent.New")
	_, err = agent.New(agent.Config{Policy: &server.Policy{}, Env: (*calculator.Family)(nil)})
	assert.ErrorContains(t, err, "server.Open")
	assert.ErrorContains(t, err, "calculator.New")
	assert.ErrorContains(t, new(dataset.Writer).Write(dataset.Rows{}), "dataset.Create")
	assert.ErrorContains(t, new(dataset.Writer).Close(), "dataset.Create")
	_, err = new(env.ToolEnv[int]).Reset(t.Context(), rollout.Task{})
	assert.ErrorContains(t, err, "NewToolEnv")
	_, err = env.NewToolEnv(env.ToolConfig[struct{}]{Tools: []env.Tool[struct{}]{{Schema: rollout.ToolSchema{Name: "look"}}}})
	assert.ErrorContains(t, err, "NewTool")
	_, err = credit.Estimator{}.Estimate(credit.Tree{})
	assert.ErrorContains(t, err, "Method is missing")
}

// A new policy, environment, manager, trigger, strategy, allocator or method of credit fails here until it has a case.
func TestEveryPartHasALiteral(t *testing.T) {
	known := map[string]bool{
		"agent.Agent": true, "credit.Estimator": true, "render.Chat": true, "search.Search": true, // these have such methods, but are no parts
	}
	name := func(part any) string {
		name, _, _ := strings.Cut(strings.TrimPrefix(fmt.Sprintf("%T", part), "*"), "[")
		return name
	}
	for _, c := range literals() {
		known[name(c.pointer)] = true
	}
	for _, a := range allocators() {
		known[name(a)] = true
	}
	for _, folder := range []string{"agent", "context", "env", "parser", "policy", "search"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("..", folder), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || isOutOfJobs(path) {
				return err
			}
			for _, part := range partsIn(checked(goparser.ParseFile(token.NewFileSet(), path, nil, goparser.SkipObjectResolution))) {
				assert.True(t, known[part], "%s of %s has no case", part, path)
			}
			return nil
		}))
	}
}

// partsIn returns the exported types that have a method of a part in the file.
func partsIn(file *ast.File) (parts []string) {
	methods := []string{"Abilities", "Parse", "Compact", "Schemas", "Initialize", "Defaults", "Fires", "Strategy", "Traits", "apply"}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv == nil || !slices.Contains(methods, f.Name.Name) {
			continue
		}
		for node := range ast.Preorder(f.Recv.List[0].Type) {
			if receiver, ok := node.(*ast.Ident); ok {
				if receiver.IsExported() {
					parts = append(parts, file.Name.Name+"."+receiver.Name)
				}
				break
			}
		}
	}
	return parts
}

// isOutOfJobs reports whether users play no job with the types of a file.
func isOutOfJobs(path string) bool {
	return strings.Contains(path, "internal") || strings.Contains(path, "envtest")
}
