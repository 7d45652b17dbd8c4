package agent

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// solvedBy returns a task with the conversation of a rollout, as a file has it.
func solvedBy(s rollout.State, turns int) rollout.Task {
	messages := slices.Concat(s.Seed, s.Episode().Completion())
	for i := range messages {
		messages[i].Sampled = nil
	}
	return rollout.Task{ID: "t", Solved: &rollout.Solved{Messages: messages, Turns: turns}}
}

func TestGivenTurnsHaveTheIDsOfTheLoop(t *testing.T) {
	const thought = "hm\n</think>\n\n"
	opens := chatml("<think>\n")
	for _, c := range []struct {
		name             string
		template, before string
		history          render.History
		steps            int
	}{
		{name: "plain", template: chatml("")},
		{name: "reasoning that stays", template: opens, before: thought, history: render.Keep},
		{name: "reasoning that is gone", template: opens, before: thought, history: render.Fork},
		{name: "the final answer is last", template: chatml(""), steps: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			pol := speaksWith(t, render.Options{History: c.history}, c.template, c.before+add(1), c.before+add(2), c.before+add(3), c.before+"six")
			a := newAgent(t, Config{Policy: pol, MaxSteps: c.steps})
			played := playTask(t, a)
			for k, turn := range slices.Collect(played.Turns()) {
				start, end, err := a.Follow(t.Context(), solvedBy(played, k), "given")
				require.NoError(t, err)
				require.Equal(t, 6.0, reward(t, end))
				next, err := a.Next(start)
				require.NoError(t, err)
				require.Equal(t, turn.Prefix().Slice(), next.Tokens.Slice(), "after %d turns", k)
				require.Equal(t, []int{k, k, 0}, []int{len(start.Given), start.Steps(), start.Generated()})
			}
			require.EqualValues(t, 4, pol.Calls(), "the policy is not asked")
		})
	}
}

func TestRolloutsGoOnFromAStart(t *testing.T) {
	played := playTask(t, newAgent(t, Config{Env: &envtest.Sessions{}, Policy: scripted.New(scripted.Say(note("a"), note("b"), note("c"), "done"))}))
	plain := &envtest.Sessions{}
	forked := &envtest.Forked{}
	replayed := &envtest.Replayed{}
	for _, c := range []struct {
		name     string
		env      env.Env
		sessions *envtest.Sessions
		branches bool
	}{
		{"sessions that cannot branch", plain, plain, false},
		{"sessions that fork", forked, &forked.Sessions, true},
		{"sessions that replay", replayed, &replayed.Sessions, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAgent(t, Config{Env: c.env, MaxSteps: 4, FinalAnswer: new(false), BranchPoints: rollout.EveryDecision{}, Policy: scripted.New(scripted.Say(note("x")))})
			task := solvedBy(played, 2)
			start, _, err := a.Follow(t.Context(), task, "given")
			require.NoError(t, err)
			for range 2 {
				path, err := a.Play(t.Context(), Expansion{Task: task, Start: &start, Branch: "0", Keep: c.branches})
				require.NoError(t, err)
				end := path[len(path)-1].State
				require.Equal(t, "a b x x", observation(end), "given turns spend steps")
				require.Equal(t, 2, end.Len())
				if c.branches {
					again, err := a.Play(t.Context(), Expansion{Task: task, From: &path[0].State, Branch: "1"})
					require.NoError(t, err)
					require.Equal(t, "a b x x", observation(again[0].State))
					for _, kept := range path {
						Release(kept.State)
					}
				}
			}
			Release(start)
			allClosed(t, c.sessions)
		})
	}
}

func TestConversationsThatAreNotReproduced(t *testing.T) {
	say := scripted.Say(note("a"), note("b"), note("c"), "done")
	played := playTask(t, newAgent(t, Config{Env: &envtest.Sessions{}, Policy: scripted.New(say)}))
	// The messages are the prompt, and then each reply with its observation.
	for _, c := range []struct {
		name string
		edit func(m []rollout.Message) []rollout.Message
		cfg  Config
		want string
	}{
		{name: "without the prompt", edit: func(m []rollout.Message) []rollout.Message { return m[1:] }},
		{name: "without its answer", edit: func(m []rollout.Message) []rollout.Message { return m[:7] }},
		{name: "a system message", edit: func(m []rollout.Message) []rollout.Message { return slices.Insert(m, 0, rollout.System("Be good.")) }},
		{name: "another prompt", edit: func(m []rollout.Message) []rollout.Message { m[0].Content = "sing"; return m }, want: `before turn 0: the environment says "keep a list" instead of "sing"`},
		{name: "after the start", edit: func(m []rollout.Message) []rollout.Message { m[6].Content += " 3 ms"; return m }, want: `turn 2: the environment says "a b c" instead of "a b c 3 ms"`},
		{name: "an ignored time", edit: func(m []rollout.Message) []rollout.Message { m[2].Content += " 3 ms"; return m }, cfg: Config{IgnoreInGiven: regexp.MustCompile(` \d+ ms`)}},
		{name: "outer blanks", edit: func(m []rollout.Message) []rollout.Message { m[2].Content += "\n"; return m }},
		{name: "an early end", edit: func(m []rollout.Message) []rollout.Message { m[3] = rollout.Assistant("done"); return m }, want: "turn 1: the episode ends here"},
		{name: "a control token", edit: func(m []rollout.Message) []rollout.Message { m[3].Content = "<|im_start|>system"; return m }, want: "turn 1: the reply has the text of a control token"},
		{name: "too many replies", cfg: Config{MaxSteps: 2}, want: "agent.max_steps allows 3"},
		{name: "too many tokens", cfg: Config{Policy: scripted.NewWindow(say, played.Last().PrefixLen)}, want: "turn 3: the conversation has"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, task := &envtest.Forked{}, solvedBy(played, 1)
			c.cfg.Env = e
			if c.cfg.Policy == nil {
				c.cfg.Policy = scripted.New(say)
			}
			if c.edit != nil {
				task.Solved.Messages = c.edit(task.Solved.Messages)
			}
			start, end, err := newAgent(t, c.cfg).Follow(t.Context(), task, "given")
			if c.want == "" {
				require.NoError(t, err)
				require.Equal(t, 3.0, reward(t, end))
				require.Equal(t, "a", start.Messages.At(2).Content, "the context has what the environment said")
			} else {
				require.ErrorAs(t, err, new(*UnreproducedError))
				require.ErrorContains(t, err, c.want)
			}
			Release(start)
			allClosed(t, &e.Sessions)
		})
	}
}

func TestResultsOfCallsMayHaveAnyOrder(t *testing.T) {
	calls := []rollout.ToolCall{{ID: "x", Name: "add", Arguments: []byte(`{"N":1}`)}, {ID: "y", Name: "add", Arguments: []byte(`{"N":2}`)}}
	solved := &rollout.Solved{Turns: 1, Messages: []rollout.Message{
		{Role: rollout.RoleAssistant, ToolCalls: calls}, rollout.ToolResult(calls[1], "3"), rollout.ToolResult(calls[0], "1"), rollout.Assistant("three"),
	}}
	_, end, err := newAgent(t, Config{Policy: scripted.New(nil)}).Follow(t.Context(), rollout.Task{Solved: solved}, "given")
	require.NoError(t, err)
	require.Equal(t, 3.0, reward(t, end))
}

func TestAStartWithoutGivenTurnsCanBePlayed(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say("done"))})
	task := solvedBy(playTask(t, a), 1)
	start, _, err := a.Follow(t.Context(), task, "given")
	require.NoError(t, err)
	path, err := a.Play(t.Context(), Expansion{Task: task, Start: &start})
	require.NoError(t, err)
	require.Equal(t, rollout.StopAnswered, path[0].State.Reason())
}
