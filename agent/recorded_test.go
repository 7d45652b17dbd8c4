package agent

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// runDerived lets a derived agent say a text until its steps are used, and returns its turns.
func runDerived(ctx context.Context, c *contexts.Compaction, text string, steps int) ([]*rollout.Turn, error) {
	runner, err := c.Agent.Derive(counting{tools: true}, contexts.Derivation{MaxSteps: steps})
	if err != nil {
		return nil, err
	}
	start := rollout.NewState(c.Rollout.Task, say(text).Messages, c.State, nil)
	start.Branch = text
	end, err := runner.Run(ctx, start)
	return slices.Collect(end.Turns()), err
}

// playTool plays a rollout whose first reply calls a context tool.
func playTool(t *testing.T, run func(context.Context, contexts.OperationCall) (rollout.State, error)) rollout.State {
	m, err := contexts.NewContextTools(contexts.Operation{
		Schema: rollout.ToolSchema{Name: "sub"},
		Run: func(ctx context.Context, call contexts.OperationCall) (contexts.Operated, error) {
			s, err := run(ctx, call)
			return contexts.Operated{Rollout: s, Result: "ok"}, err
		},
	})
	require.NoError(t, err)
	model := func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		if call.N == 0 {
			return scripted.Encode(strings.Replace(add(0), "add", "sub", 1) + "<|im_end|>"), nil
		}
		return echoing(ctx, call)
	}
	return playTask(t, newAgent(t, Config{Policy: scripted.New(model), Env: counting{tools: true}, Context: m}))
}

func TestAnAgentThatAContextToolDerivesIsRecordedOnce(t *testing.T) {
	for _, appendsItself := range []bool{false, true} {
		s := playTool(t, func(ctx context.Context, call contexts.OperationCall) (rollout.State, error) {
			turns, err := runDerived(ctx, call.Compaction(), "found", 1)
			if appendsItself {
				return call.Rollout.WithTurn(turns...), err
			}
			return call.Rollout, err
		})
		texts, _ := askedIn(s)
		assert.Equal(t, []string{"found"}, texts, appendsItself)
	}
}

func TestAContextToolThatAsksNothingIsNoCompaction(t *testing.T) {
	s := playTool(t, func(_ context.Context, call contexts.OperationCall) (rollout.State, error) { return call.Rollout, nil })
	assert.Zero(t, s.Compactions)
	assert.Equal(t, 2, s.Steps())
}

func TestAQuestionOfAToolBelongsToTheContextOfItsCall(t *testing.T) {
	s := playTool(t, func(ctx context.Context, call contexts.OperationCall) (rollout.State, error) {
		_, err := call.Compaction().AskOne(ctx, say("found"))
		return call.Rollout.Rewritten(call.Rollout.Messages.AppendTo(nil)), err
	})
	var versions []int
	for turn := range s.Turns() {
		versions = append(versions, turn.ContextVersion)
	}
	assert.Equal(t, []int{0, 0, 1}, versions)
}

func TestDerivedAgentsAtTheSameTimeKeepTheirRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			var all sync.WaitGroup
			for i := range 2 {
				all.Go(func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					_, err := runDerived(ctx, c, add(i), 2)
					assert.NoError(t, err)
				})
			}
			all.Wait()
			return contexts.Result{Unchanged: true}, nil
		}}
		s := playTask(t, newAgent(t, Config{Policy: scripted.New(new(slowly).reply), Env: counting{tools: true}, Context: m}))
		texts, _ := askedIn(s)
		require.GreaterOrEqual(t, len(texts), 4)
		assert.Len(t, rowsOf(s), 3, "one row for the task, and one for each agent")
	})
}

func TestAChangedCopyOfARecordedTurnTakesItsPlace(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		derived, err := runDerived(ctx, c, "derived", 1)
		require.NoError(t, err)
		q := say("separate")
		q.Separate = true
		separate, err := c.AskOne(ctx, q)
		require.NoError(t, err)
		plain, err := c.AskOne(ctx, say("plain"))
		require.NoError(t, err)
		res := contexts.Result{Unchanged: true}
		for _, turn := range []*rollout.Turn{derived[0], plain, separate, derived[0]} {
			marked := new(*turn)
			marked.Penalty = -0.25
			res.Turns = append(res.Turns, marked)
		}
		return res, nil
	})
	texts, _ := askedIn(s)
	assert.Equal(t, []string{"derived", "plain", "separate"}, texts)
	assert.Equal(t, -0.75, s.Scores().Penalty)
}

func TestWhichTurnsAreTheSameRequest(t *testing.T) {
	turn := func(seed int64, fold *rollout.FoldConversation, ids ...rollout.TokenID) *rollout.Turn {
		return &rollout.Turn{Sampling: rollout.SamplingParams{Seed: seed}, Fold: fold, Context: rollout.Tokens{}.Append(ids...)}
	}
	fold := new(rollout.FoldConversation)
	for name, c := range map[string]struct {
		a, b *rollout.Turn
		same bool
	}{
		"an edited copy": {turn(1, fold, 1, 2), turn(1, fold, 1), true},
		"asked twice":    {turn(1, nil, 1, 2), turn(1, nil, 1, 2), true},
		"another seed":   {turn(1, nil, 1, 2), turn(2, nil, 1, 2), false},
		"another reply":  {turn(1, nil, 1, 2), turn(1, nil, 1, 3), false},
		"a follow-up":    {turn(1, nil, 1, 2), turn(1, nil, 1), false},
		"built by hand":  {turn(0, nil, 1, 2), turn(0, nil, 1, 2), false},
	} {
		assert.Equal(t, c.same, sameRequest(c.a, c.b), name)
	}
}

func TestTheRolloutTakesTheSessionOfASubAgent(t *testing.T) {
	workspace := &struct{ rollout.Workspace }{}
	action := &rollout.Turn{Fold: new(rollout.FoldConversation), Conversation: new(rollout.Conversation), Transition: &rollout.Transition{}}
	require.Equal(t, rollout.SubAgentAction, action.Kind())
	asked := &contexts.Asked{HasActed: true, Workspace: workspace, Turns: []*rollout.Turn{{Tag: rollout.TagFold}, action}}
	st := step{state: new(rollout.State)}
	require.NoError(t, st.takeSession(asked))
	assert.Same(t, workspace, st.state.Workspace)

	action.Transition.Outcome = new(math.NaN())
	assert.ErrorContains(t, st.takeSession(asked), "NaN")
}

func TestAManagerCanKeepARecordedQuestionOutOfTraining(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		turn, err := c.AskOne(ctx, say("a"))
		require.NoError(t, err)
		own := new(*turn)
		own.Conversation = &rollout.Conversation{Unused: string(rollout.UnusedUntrained)}
		return contexts.Result{Unchanged: true, Turns: []*rollout.Turn{own}}, nil
	})
	texts, _ := askedIn(s)
	assert.Equal(t, []string{"a" + string(rollout.UnusedUntrained)}, texts)
}
