package contexts_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// dialogue is an environment with a user, and the model that talks to that user. It knows which request is open
// without any rule of the package.
type dialogue struct {
	env.Env
	r *rand.Rand
	// padding is the most bytes that a request has beside its name.
	padding int
	// replies are those from which the model chooses.
	replies []string

	// mu guards the fields below, because a summary can be written in the background.
	mu   sync.Mutex
	said int
	// open has the messages that the user has sent after the last answer, and remark the latest one after a tool's result.
	open, remark []rollout.Message
	// unsent is the rest of a reply that a segment has cut.
	unsent []rollout.TokenID
	lost   []string
}

// Step lets the user answer each reply in words, and sometimes add a remark to a tool's result.
func (d *dialogue) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	s, tr, err := d.Env.Step(ctx, s, a)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch a := a.(type) {
	case rollout.Text:
		if a.Content == "mumble" {
			break // the environment's feedback asks for nothing new
		}
		d.open = d.messages(1 + d.r.IntN(3))
		d.remark = nil
		tr = &rollout.Transition{Action: a, Observations: d.open}
		if d.r.IntN(4) == 0 {
			tr.Failure = &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseResultTooLong}
		}
	case rollout.Calls:
		if err == nil && d.r.IntN(5) == 0 {
			d.remark = d.messages(1)
			tr.Observations = append(tr.Observations, d.remark...)
		}
	}
	return s, tr, err
}

func (d *dialogue) messages(n int) (all []rollout.Message) {
	for range n {
		d.said++
		all = append(all, rollout.User(fmt.Sprintf("(request %d %s)", d.said, strings.Repeat("r", d.r.IntN(d.padding+1)))))
	}
	return all
}

// say notes each open message that a prompt of the task lacks, or has twice, and then replies at random.
func (d *dialogue) say(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	if strings.Contains(prompt, "Write the notes") || strings.Contains(prompt, "Write exactly these parts") {
		return append(scripted.Encode("notes"), scripted.IMEnd), nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range slices.Concat(d.open, d.remark) {
		if strings.Count(prompt, m.Content) != 1 {
			d.lost = append(d.lost, m.Content)
		}
	}
	if len(d.unsent) == 0 {
		d.unsent = append(scripted.Encode(d.replies[d.r.IntN(len(d.replies))]), scripted.IMEnd)
	}
	n := min(len(d.unsent), c.Sampling.MaxTokens)
	ids := d.unsent[:n]
	d.unsent = d.unsent[n:]
	return ids, nil
}

func (d *dialogue) play(t *testing.T, c envConfig, window int, m contexts.Manager) rollout.State {
	t.Helper()
	c.Talk = true
	c.Pages = map[string]string{"a": strings.Repeat("p", 500)}
	d.Env = environment(t, c)
	a, err := agent.New(agent.Config{Policy: scripted.NewWindow(d.say, window), Env: d, Context: m, MaxSteps: 40, MaxTokens: 200, FinalAnswer: new(false)})
	require.NoError(t, err)
	return play(t, a)
}

// foldingManagers returns each built-in manager that removes messages, in each of its forms.
func foldingManagers(t *testing.T, trigger contexts.Trigger) map[string]contexts.Manager {
	notes := func(c contexts.SummarizeConfig) contexts.Manager {
		c.Trigger = trigger
		c.MaxReplyTokens = 100
		return summarize(t, c)
	}
	summary := func(c contexts.PrefixSummaryConfig) contexts.Manager {
		c.ReserveTokens = 5000
		c.KeepRecentTokens = 100
		c.MaxReplyTokens = 100
		return prefix(t, c)
	}
	masking := mask(t, contexts.MaskConfig{Trigger: trigger, Keep: new(0)})
	return map[string]contexts.Manager{
		"summarize":              notes(contexts.SummarizeConfig{}),
		"in_place":               notes(contexts.SummarizeConfig{InPlace: true}),
		"guided":                 notes(contexts.SummarizeConfig{Guided: true}),
		"keep_turns":             notes(contexts.SummarizeConfig{KeepTurns: 1}),
		"notes of the assistant": notes(contexts.SummarizeConfig{MemoryRole: rollout.RoleAssistant}),
		"prefix_summary":         summary(contexts.PrefixSummaryConfig{}),
		"summary in place":       summary(contexts.PrefixSummaryConfig{InPlace: true}),
		"background":             summary(contexts.PrefixSummaryConfig{BackgroundTokens: 700}),
		"background and masking": combine(t, masking, summary(contexts.PrefixSummaryConfig{BackgroundTokens: 700})),
		"keep_recent":            recent(t, 2, trigger),
		"keep_recent of nothing": contexts.KeepRecent{Base: contexts.Base{Trigger: trigger}},
		"mask_observations":      masking,
		"context_tools":          tools(t),
		"segments":               combine(t, contexts.Segments{Tokens: 16}, notes(contexts.SummarizeConfig{})),
		"list":                   combine(t, masking, notes(contexts.SummarizeConfig{KeepTurns: 2}), recent(t, 1, trigger)),
	}
}

func TestNoBuiltInManagerDeletesAnOpenRequest(t *testing.T) {
	rewrites := map[string]int{}
	for seed := range uint64(12) {
		hasTools := seed%3 > 0
		trigger := []contexts.Trigger{contexts.Turns{Every: 1}, contexts.Turns{Every: 3}, contexts.PromptTokens{Max: 2500}, contexts.PromptTokens{Max: 9000}}[seed%4]
		for name, m := range foldingManagers(t, trigger) {
			d := &dialogue{r: rand.New(rand.NewPCG(seed, 0)), padding: 150, replies: []string{"Done.", "mumble"}}
			if hasTools {
				d.padding = 500
				d.replies = append(d.replies, look("a"), look("a"), look("a")+look("b"))
			}
			if name == "context_tools" {
				for to := 1; to <= 8; to++ {
					d.replies = append(d.replies, call("drop_messages", fmt.Sprintf(`{"from": 1, "to": %d}`, to)),
						call("summarise_messages", fmt.Sprintf(`{"from": 2, "to": %d, "summary": "notes"}`, to)))
				}
			}
			s := d.play(t, envConfig{Words: !hasTools}, 8192, m)
			require.Empty(t, d.lost, "%s, seed %d", name, seed)
			rewrites[name] += s.ContextVersion
			if name == "summarize" && seed%4 == 0 {
				require.LessOrEqual(t, strings.Count(text(s.Live().Prefix().Slice()), "(request"), 7, "seed %d: answered requests go", seed)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rewrites)) {
		require.GreaterOrEqual(t, rewrites[name], 10, name)
	}
}

func TestARequestThatDoesNotFitEndsTheRollout(t *testing.T) {
	for name, m := range foldingManagers(t, contexts.PromptTokens{}) {
		d := &dialogue{r: rand.New(rand.NewPCG(1, 0)), padding: 12_000, replies: []string{"Done.", look("a")}}
		s := d.play(t, envConfig{}, 8192, m)
		require.Empty(t, d.lost, name)
		require.Contains(t, []rollout.StopReason{rollout.StopFoldStuck, rollout.StopContextFull}, s.Reason(), name)
	}
}

func TestNotesReplaceAnObservationOfAGameThatDoesNotFit(t *testing.T) {
	d := &dialogue{r: rand.New(rand.NewPCG(1, 0)), padding: 12_000, replies: []string{"Done."}}
	s := d.play(t, envConfig{Words: true}, 8192, summarize(t, contexts.SummarizeConfig{MaxReplyTokens: 100}))
	require.Equal(t, rollout.StopMaxSteps, s.Reason())
}

func TestWhichObservationsOfAGameStayAfterNotes(t *testing.T) {
	for _, c := range []struct {
		tokens         int
		replace, stays bool
	}{{10, false, true}, {3000, false, true}, {10, true, false}, {3000, true, false}} {
		h := playByHand(t, envConfig{Words: true, Talk: true}, summarize(t, contexts.SummarizeConfig{MaxReplyTokens: 100, ReplaceRequest: c.replace}))
		observation := rollout.User(strings.Repeat("x", c.tokens))
		h.state = h.state.WithMessages(rollout.Assistant("Move."), observation)
		h.compact("", "notes")
		require.Equal(t, c.stays, slices.ContainsFunc(h.state.Messages.From(0), observation.SameContent), "%+v", c)
	}
}

func TestARequestKeepsItsPictures(t *testing.T) {
	request := rollout.User("And this one?").WithPicture(rollout.Picture{SHA256: "R", Width: 32, Height: 32})
	m := summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 100}})
	a, err := agent.New(agent.Config{Policy: sees(scripted.New(scripted.Say(look("a"), "notes"))), Env: environment(t, envConfig{}), Context: m})
	require.NoError(t, err)
	s, err := a.Compact(t.Context(), steps(t, a, start(t, a).WithMessages(rollout.Assistant("Done."), request), 1), "")
	require.NoError(t, err)
	require.Equal(t, []rollout.Message{request}, s.Messages.From(len(s.Seed)+1))
}
