package contexts_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// walk is a model that reads pages in order and then answers, whatever it sees. It records its prompts.
type walk struct {
	// turns has the tokens of each page that each reply asks for.
	turns [][]int
	task  string
	// notes are the replies of each fold, of which the last is repeated. Default: short notes.
	notes  []string
	window int
	// wrap changes the policy.
	wrap func(*scripted.Policy) policy.Policy
	// before stands at the beginning of each reply to the task.
	before string

	prompts, foldPrompts []string
	pages                map[string]string
}

// evenWalk reads one page in each turn.
func evenWalk(turns, tokens int) *walk { return &walk{turns: slices.Repeat([][]int{{tokens}}, turns)} }

func pageName(turn, call int) string { return strconv.Itoa(turn) + "." + strconv.Itoa(call) }

func (w *walk) say(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	if strings.HasSuffix(prompt, "</tool_call>") {
		return []rollout.TokenID{scripted.IMEnd}, nil // a segment has ended with the call
	}
	reply := "notes"
	if strings.Contains(prompt, "Write the notes") || strings.Contains(prompt, "Write exactly these parts") {
		if len(w.notes) > 0 {
			reply = w.notes[min(len(w.foldPrompts), len(w.notes)-1)]
		}
		w.foldPrompts = append(w.foldPrompts, prompt)
		return append(scripted.Encode(reply), scripted.IMEnd), nil
	}
	reply = "42"
	if turn := len(w.prompts); turn < len(w.turns) {
		reply = w.before
		for call := range w.turns[turn] {
			reply += look(pageName(turn, call))
		}
	}
	w.prompts = append(w.prompts, prompt)
	return append(scripted.Encode(reply), scripted.IMEnd), nil
}

// play plays one rollout. c may have limits.
func (w *walk) play(t *testing.T, c agent.Config, managers ...contexts.Manager) rollout.State {
	t.Helper()
	return play(t, w.agent(t, c, managers...))
}

func (w *walk) agent(t testing.TB, c agent.Config, managers ...contexts.Manager) *agent.Agent {
	t.Helper()
	w.pages = map[string]string{}
	for turn, sizes := range w.turns {
		for call, tokens := range sizes {
			name := pageName(turn, call)
			w.pages[name] = fmt.Sprintf("(%s %s %[1]s)", name, strings.Repeat("x", tokens))
		}
	}
	model := scripted.NewWindow(w.say, cmp.Or(w.window, 100_000))
	c.Policy = model
	if w.wrap != nil {
		c.Policy = w.wrap(model)
	}
	c.Env = environment(t, envConfig{Want: "42", Task: w.task, Pages: w.pages, ResultBytes: 1 << 20})
	c.MaxSteps = cmp.Or(c.MaxSteps, 1000)
	c.MaxFoldFailures = cmp.Or(c.MaxFoldFailures, 1) // unusable notes must not pass unseen
	c.Context = combine(t, managers...)
	a, err := agent.New(c)
	require.NoError(t, err)
	return a
}

func combine(t testing.TB, managers ...contexts.Manager) contexts.Manager {
	t.Helper()
	if len(managers) == 1 {
		return managers[0]
	}
	l, err := contexts.Combine(managers...)
	require.NoError(t, err)
	return l
}

func mask(t *testing.T, c contexts.MaskConfig) contexts.Manager {
	t.Helper()
	m, err := contexts.NewMaskObservations(c)
	require.NoError(t, err)
	return m
}

func recent(t *testing.T, keep int, trigger contexts.Trigger) contexts.Manager {
	t.Helper()
	m, err := contexts.NewKeepRecent(keep, trigger)
	require.NoError(t, err)
	return m
}

// shown returns the turns whose first page a prompt has whole.
func (w *walk) shown(prompt string) (turns []int) {
	for turn := range w.turns {
		if strings.Contains(prompt, w.pages[pageName(turn, 0)]) {
			turns = append(turns, turn)
		}
	}
	return turns
}

func effects(s rollout.State) (all []string) {
	for _, r := range s.Rewrites.All() {
		all = append(all, r.Effect)
	}
	return all
}

// rowTags writes the turns of each training sequence: "ttf t" is two task turns with a fold, and another task turn.
func rowTags(s rollout.State) string {
	var rows []string
	for _, region := range rollout.Regions(s.Turns()) {
		row := ""
		for _, turn := range region.Turns {
			row += string(turn.Tag[:1])
		}
		rows = append(rows, row)
	}
	return strings.Join(rows, " ")
}
