package method

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/env/python"
	"focus/internal/resume/replies"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// managerBench plays rollouts in which the model reads pages, under managers that share one worker.
type managerBench struct {
	job     *Job
	dir     string
	files   int
	notices bytes.Buffer
}

func newManagerBench(t testing.TB, c python.Config) *managerBench {
	slowtest.NeedPython(t)
	c.Workers = 1
	b := &managerBench{dir: t.TempDir()}
	b.job = &Job{Python: python.New(c), Notice: &b.notices}
	t.Cleanup(func() {
		require.NoError(t, b.job.Python.Close())
		require.NoError(t, b.job.Close())
	})
	return b
}

// managerPrelude is one line, so the line numbers of a source that begins with a line break count from it.
const managerPrelude = `import asyncio, copy, json, os, random; from focus_rollouts.context import *; ` +
	`user = lambda text: {"role": "user", "content": str(text)}; note = lambda *a: print(*a, file=open(os.path.dirname(__file__) + "/noted", "a"))`

func (b *managerBench) tryLoad(t testing.TB, source string, c ManagerConfig) (contexts.Manager, error) {
	b.files++
	c.Path = filepath.Join(b.dir, fmt.Sprintf("m%d.py", b.files))
	require.NoError(t, os.WriteFile(c.Path, []byte(managerPrelude+source), 0o600))
	c.Build = buildSummarize
	return b.job.NewManager(t.Context(), c, nil)
}

func (b *managerBench) load(t testing.TB, source string) contexts.Manager {
	m, err := b.tryLoad(t, source, ManagerConfig{})
	require.NoError(t, err)
	return m
}

// noted returns the lines that the code has given to `note` since the last call.
func (b *managerBench) noted(t testing.TB) string {
	path := filepath.Join(b.dir, "noted")
	text, _ := os.ReadFile(path) // there may be none
	require.NoError(t, os.RemoveAll(path))
	return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "; ")
}

// oddCall has no blanks, which the template would write. So a prompt shows whether the sampled ids were kept.
func oddCall(name, arguments string) string {
	return `<tool_call>{"name":"` + name + `","arguments":` + arguments + `}</tool_call>`
}

func readPage(page string) string { return oddCall("read", `{"page":"`+page+`"}`) }

// reading describes a rollout. By default the model reads the pages a, b and c, and says "done".
type reading struct {
	agent.Config
	replies       []string
	notes         string
	window, round int
	log           *replies.Log
}

// newAgent returns an agent whose model answers a prompt that ends with a question mark with its notes.
func (r reading) newAgent(t testing.TB, managers ...contexts.Manager) *agent.Agent {
	if r.replies == nil {
		r.replies = []string{readPage("a"), readPage("b"), readPage("c"), "done"}
	}
	asked := scripted.Encode("?<|im_end|>\n<|im_start|>assistant\n")
	var rest []rollout.TokenID
	model := scripted.NewWindow(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if p := c.Prompt.Tokens; slices.Equal(p.From(p.Len()-len(asked)), asked) {
			return scripted.Encode(cmp.Or(r.notes, " NOTES ") + "<|im_end|>"), nil
		}
		if !c.Prompt.Exact {
			rest = scripted.Encode(r.replies[0] + "<|im_end|>")
			r.replies = r.replies[min(1, len(r.replies)-1):]
		}
		said := rest
		rest = rest[min(len(rest), c.Sampling.MaxTokens):]
		return said, nil
	}, cmp.Or(r.window, scripted.DefaultWindow))
	r.Policy = alternating{model}
	cfg := env.ToolConfig[int]{
		Name: "pages",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.System("SYSTEM"), rollout.User("TASK")}, nil
		},
		Tools: []env.Tool[int]{env.ReadTool(rollout.ToolSchema{Name: "read", Parameters: json.RawMessage(`{"type":"object"}`)},
			func(_ context.Context, _ env.Call[int], a struct{ Page string }) (string, error) {
				return "page-" + a.Page, nil
			})},
	}
	cfg.Limits.RoundCalls = r.round
	pages, err := env.NewToolEnv(cfg)
	require.NoError(t, err)
	r.Env = endsAtWords{pages}
	r.Context, err = contexts.Combine(managers...)
	require.NoError(t, err)
	a, err := agent.New(r.Config)
	require.NoError(t, err)
	return a
}

type endsAtWords struct{ env.Env }

func (e endsAtWords) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	if a.Kind() == rollout.ActionText {
		return s, &rollout.Transition{Done: true, Stop: rollout.StopAnswered}, nil
	}
	return e.Env.Step(ctx, s, a)
}

// alternating refuses two messages of the assistant in a row, as the template of Gemma does. It ignores pictures.
type alternating struct{ *scripted.Policy }

func (p alternating) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	for i, m := range messages[1:] {
		if m.Role == rollout.RoleAssistant && messages[i].Role == m.Role {
			return policy.Prompt{}, &policy.TemplateError{Err: errors.New("roles must alternate")}
		}
	}
	return p.Policy.Prepare(content.WithoutPictures(messages), tools)
}

var pagesTask = rollout.Task{ID: "t", Row: json.RawMessage(`{"topic": "owls"}`)}

func (r reading) try(t testing.TB, managers ...contexts.Manager) (rollout.State, error) {
	x := agent.Expansion{Task: pagesTask, Branch: "0"}
	if r.log != nil {
		x.Log = r.log.Answers(t.Context(), pagesTask.Key(), "0")
	}
	path, err := r.newAgent(t, managers...).Play(t.Context(), x)
	return path[len(path)-1].State, err
}

func (r reading) play(t testing.TB, managers ...contexts.Manager) rollout.State {
	s, err := r.try(t, managers...)
	require.NoError(t, err)
	return s
}

// rowTexts returns the text of each training sequence.
func rowTexts(s rollout.State) (texts []string) {
	for _, region := range rollout.Regions(s.Turns()) {
		texts = append(texts, string(scripted.Bytes{}.AppendBytes(nil, region.Tokens().Slice())))
	}
	return texts
}

var shortened = regexp.MustCompile(`(?s)<\|im_start\|>\w+|<\|im_end\|>|</?tool_response>|# Tools.*?<\|im_end\|>|<tool_call>\{"name":"read","arguments":\{"page":"(\w)"\}\}</tool_call>`)

// briefRows returns the rows with bars between them, without the template's words. A sampled call of read is its page.
func briefRows(s rollout.State) string {
	text := shortened.ReplaceAllString(strings.Join(rowTexts(s), " | "), " $1 ")
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "SYSTEM TASK", "SEED")
}
