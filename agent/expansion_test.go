package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/envtest"
	"focus/internal/resume/outside"
	"focus/internal/resume/replay"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAnExpansionKeepsOnlyBranchPoints(t *testing.T) {
	for want, points := range map[int]rollout.BranchPoints{1: rollout.SparseCheckpoints{}, 3: rollout.EveryDecision{}} {
		var reported []*rollout.Turn
		a := newAgent(t, Config{Policy: scripted.New(scripted.Say("x")), Env: threeReplies{}, BranchPoints: points})
		path, err := a.Play(t.Context(), Expansion{Keep: true, Step: func(turns []*rollout.Turn) { reported = append(reported, turns...) }})
		require.NoError(t, err)
		require.Len(t, path, want, "%T", points)
		assert.Equal(t, slices.Collect(path[want-1].State.Turns()), reported)
	}
}

// sandboxed is a workspace outside the process.
type sandboxed struct {
	anyStore
	outside.Workspace
	forkable bool
}

func (w sandboxed) Forkable() bool { return w.forkable }

func TestASandboxDecidesWhereARolloutBranches(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	a.cfg.BranchPoints = rollout.EveryDecision{}
	for _, forkable := range []bool{true, false} {
		s := rollout.State{Workspace: sandboxed{forkable: forkable}}
		_, branchable, err := a.moveOn(&Expansion{}, &s, new(s.WithTurn(&rollout.Turn{Tag: rollout.TagTask})))
		require.NoError(t, err)
		assert.Equal(t, forkable, branchable)
		assert.False(t, a.branchReplays(&s), "it keeps the answers of its own branch, so no other may take it over")
	}
}

func TestAPanicEndsAnExpansionAtItsLastGoodState(t *testing.T) {
	model := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N > 0 {
			panic("broken")
		}
		return echoing(ctx, c)
	}
	path, err := newAgent(t, Config{Policy: scripted.New(model)}).Play(t.Context(), Expansion{})
	require.ErrorContains(t, err, "panic: broken")
	require.Len(t, path, 1)
	assert.Equal(t, 1, path[0].State.Len())
}

// Four steps and the final answer have up to 10 ids each.
func TestBoundsOfAnExpansion(t *testing.T) {
	every := rollout.EveryDecision{}
	for name, c := range map[string]struct {
		config                   Config
		decisions, turns, tokens int
	}{
		"to the end":                {Config{BranchPoints: every}, 0, 5, 50},
		"two decisions":             {Config{BranchPoints: every}, 2, 2, 20},
		"more decisions than steps": {Config{BranchPoints: every}, 9, 5, 50},
		"no branch point in sight":  {Config{BranchPoints: rollout.SparseCheckpoints{}}, 2, 5, 50},
		"two segments":              {Config{BranchPoints: every, Context: segmentsOf(3)}, 2, 2, 6},
	} {
		c.config.Policy = scripted.New(nil)
		c.config.MaxSteps = 4
		c.config.MaxTokens = 10
		turns, tokens := newAgent(t, c.config).Bounds(rollout.State{}, c.decisions)
		assert.Equal(t, []int{c.turns, c.tokens}, []int{turns, tokens}, name)
	}
}

func quietHandover() *replay.Handover {
	return &replay.Handover{Opened: func(time.Duration) {}, Replayed: func(int) {}}
}

func TestASessionThatIsTakenOverIsOnItsNewBranchAndUnproven(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	checkpoint := startAndAdvance(t, a, 1)
	h := quietHandover()
	h.From.Store(&replay.Kept{State: checkpoint, Used: time.Now().Add(-time.Hour)})
	a = a.withHandover(h)
	var s rollout.State
	require.NoError(t, a.begin(t.Context(), &Expansion{From: &checkpoint, Branch: "1"}, &s))
	assert.Nil(t, h.From.Load())
	assert.Equal(t, "1", s.Branch, "the seeds come from it")
	assert.True(t, a.handover.mayHaveExpired(&rollout.Transition{Failure: &rollout.Failure{}}))
}

func TestWhichResultsMayComeFromAnExpiredSession(t *testing.T) {
	says := func(text string) rollout.Transition {
		return rollout.Transition{Action: rollout.Text{}, Observations: []rollout.Message{rollout.User(text)}}
	}
	const expired = "The session has expired."
	byManager, failed := says(expired), says("bad argument")
	byManager.ByManager = true
	failed.Failure = &rollout.Failure{}
	for name, c := range map[string]struct {
		answer       rollout.Transition
		err          error
		idle         time.Duration
		proven, lost bool
	}{
		"it says so":                    {answer: says(expired), lost: true},
		"it has answered before":        {answer: says(expired), proven: true},
		"a long page quotes it":         {answer: says(expired + strings.Repeat(".", 500))},
		"the manager says so":           {answer: byManager},
		"an answer after a pause":       {answer: says("ok"), idle: time.Hour},
		"a failure after a pause":       {answer: failed, idle: time.Hour, lost: true},
		"a failure at once":             {answer: failed},
		"an error":                      {err: errors.New("gone"), lost: true},
		"an error after another answer": {err: errors.New("gone"), proven: true},
		"an error of the policy":        {err: &policy.Error{}},
	} {
		a := newAgent(t, Config{Policy: scripted.New(nil)})
		a.handover = &handover{Handover: quietHandover(), unproven: !c.proven, idle: c.idle}
		err := a.checkStep(&rollout.State{}, new(rollout.State{}.WithTurn(&rollout.Turn{Transition: &c.answer})), c.err)
		assert.Equal(t, c.lost, errors.Is(err, replay.ErrLost), name)
	}
}

func TestAReplayFindsTheReplyOfAPlayerThatRecordsNone(t *testing.T) {
	s := rollout.State{}.WithMessages(rollout.User("task"), rollout.Assistant("reply"))
	for covers, want := range map[int]string{0: "", 2: "reply", 3: ""} {
		assert.Equal(t, want, replyOf(&s, &rollout.Turn{Covers: covers}).Content, "covers %d", covers)
	}
}

func TestOnlyGivenTurnsMayDifferInBlanksInAReplay(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	s := advance(t, a, startAndAdvance(t, a, 1).AsGiven(), 1)
	s.Given[0].Transition.Observations[0].Content += " "
	_, err := a.Branch(t.Context(), s, "1")
	require.NoError(t, err)
	s.Last().Transition.Observations[0].Content += " "
	_, err = a.Branch(t.Context(), s, "2")
	assert.Equal(t, "replay_differs", causeOf(err))
}

func TestTheExamplesOfAPromptAreNoGivenTurns(t *testing.T) {
	messages := []rollout.Message{rollout.User("1+1"), rollout.Assistant("2"), rollout.User("2+2"), rollout.Assistant("4")}
	prompt, turns := splitConversation(messages, 1)
	assert.Equal(t, messages[:3], prompt)
	assert.Equal(t, []writtenTurn{{reply: messages[3]}}, turns)
}

func TestAGivenFinalAnswerRunsNoToolInAJobWithMoreSteps(t *testing.T) {
	played := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), add(10))), MaxSteps: 1}))
	_, end, err := newAgent(t, Config{Policy: scripted.New(nil)}).Follow(t.Context(), solvedBy(played, 1), "given")
	require.NoError(t, err)
	assert.Equal(t, 1.0, reward(t, end))
}

func TestTheLastObservationOfASolvedConversationIsCompared(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	task := solvedBy(startAndAdvance(t, a, 2), 1)
	task.Solved.Messages[len(task.Solved.Messages)-1].Content = "something else"
	_, _, err := a.Follow(t.Context(), task, "given")
	assert.ErrorContains(t, err, `turn 1: the environment says "n0 n1" instead of "something else"`)
}

func TestAFoldAmongGivenTurnsMakesNoLaterBranchPoint(t *testing.T) {
	turn := &rollout.Turn{Tag: rollout.TagTask}
	s := rollout.State{Compactions: 1, CompactedAt: 1}.WithTurn(turn)
	assert.False(t, rollout.SparseCheckpoints{}.Branchable(asStart(s).WithTurn(turn)))
}

func TestAProvenConversationHasNoEnd(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	task := solvedBy(startAndAdvance(t, a, 2), 1)
	task.Solved.Proven = true
	_, end, err := a.Follow(t.Context(), task, "given")
	require.NoError(t, err)
	assert.Zero(t, end.Len())
}

func TestAStartSharesNoWorkspaceWithTheTurnsAfterIt(t *testing.T) {
	f := &prefixPlayer{current: rollout.State{Workspace: anyStore{}}}
	require.NoError(t, f.moveStart(t.Context(), true))
	assert.Nil(t, f.start.Workspace)
}

func TestAGivenTurnWithoutObservationsAsksForNoAnswer(t *testing.T) {
	assert.False(t, (&prefixPlayer{}).asksForAnswer(nil))
}

func TestAForkedSessionIsKeptOnlyIfAForkWouldReplay(t *testing.T) {
	for _, replays := range []bool{true, false} {
		a := notes(t, &envtest.Forked{}).withHandover(quietHandover())
		a.envCan.ForkReplays = func() bool { return replays }
		end := a.leave(t.Context(), new(startAndAdvance(t, a, 1)))
		assert.Equal(t, replays, a.handover.End.Load() != nil)
		assert.Equal(t, "n0 n1", observation(advance(t, a, end, 1)), "the checkpoint has a session")
	}
}

func TestAGivenReplyHasNoReasoningIfThePromptSwitchesItOff(t *testing.T) {
	const reasoning = "{% if m.reasoning_content %}<think>{{ m.reasoning_content }}</think>{% endif %}{{ m.content }}"
	template := strings.Replace(chatml("<think>\n\n</think>\n\n"), "{{ m.content }}", reasoning, 1)
	reply := rollout.Message{Role: rollout.RoleAssistant, Reasoning: "hm", Content: "4"}
	a := newAgent(t, Config{Policy: withTemplate(t, template, "x"), Env: counting{}})
	_, end, err := a.Follow(t.Context(), rollout.Task{Solved: &rollout.Solved{Messages: []rollout.Message{reply}}}, "given")
	require.NoError(t, err)
	assert.Equal(t, "4$", drawIDs(end.Last().Sampled()))
}
