package engine_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/batch/teacher"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// The advantages in these tables follow from the formulas in docs/reference/trees.md.

var (
	won, lost = root(end(1)), root(end(0))

	errBug       = errors.New("a bug")
	errOutage    = blame.Mark(blame.Outage, errors.New("status 503"))
	errNeighbour = blame.Mark(blame.Neighbour, errBug)
	errRefused   = blame.Mark(blame.Refused, errBug)
)

func method(m credit.Method) setting { return func(j *job) { j.credit.Method = m } }

// wholeRun lets the engine hold back a group with a failure, and give up.
func wholeRun(j *job) {
	j.config.Worker = false
	j.config.GiveUp.After = 2
}

func dropBy(name string) setting { return func(j *job) { j.credit.Options.DropBy = name } }

func onlyDistill(j *job)    { j.config.Estimator.OnlyDistill = true }
func neverWait(j *job)      { j.config.OutageWait.Limit = -1 }
func dropZeroSpread(j *job) { j.credit.Options.DropZeroSpread = true }
func maskOverlong(j *job)   { j.credit.Options.Overlong = credit.OverlongMask }

// soft leaves one token free. Two cost 0.5, and three cost 1.
func soft(j *job) {
	j.credit.Options.Overlong = credit.OverlongSoft
	j.credit.Options.Soft = credit.SoftOverlong{Max: 3, Buffer: 2}
}

func TestWhatCountsInAnAdvantage(t *testing.T) {
	atLimit := stopped(rollout.StopMaxSteps, rollout.Transition{Reward: new(2.0), Outcome: new(4.0)})
	untrained := turn(func(t *rollout.Turn) { t.Conversation = &rollout.Conversation{Unused: "untrained"} })
	checkRows(t, []rowsCase{
		{"the outcome", tree{won, lost}, nil, rows{"1: +0.5", "0: -0.5"}},
		{"each step, once", tree{root(step(1), step(2), end(1)), lost}, nil, rows{"4: +2 +2 +2", "0: -2"}},
		{"steps without an outcome", tree{root(step(2), unscored), lost}, nil, rows{"2: +1 +1", "0: -1"}},
		{"the score at a limit", tree{root(step(1), atLimit), won}, nil, rows{"7: +3", "1: -3"}},
		{"given turns", tree{root(step(3), asGiven, end(1)), lost}, nil, rows{"4: +2", "0: -2"}},
		{"the penalty of a fold", tree{root(badNotes, end(1)), won}, nil, rows{"1: -0.25", "1: -0.25", "1: +0.25"}},
		{
			"the job's reward, and none of the environment's",
			tree{root(step(8), asGiven, step(1), atLimit), won}, settings{values(1, 3)}, rows{"1: -1", "3: +1"},
		},
		{
			"the penalty of a fold beside the job's reward",
			tree{root(badNotes, end(0)), won}, settings{values(1, 1)}, rows{"1: -0.25", "1: -0.25", "1: +0.25"},
		},
		{"the length", tree{root(reply, end(1)), won}, settings{soft}, rows{"1: -0.25 -0.25", "1: +0.25"}},
		{
			"not the length of an untrained turn",
			tree{root(untrained, end(1)), won}, settings{soft}, rows{"1: untrained", "1: +0", "1: +0"},
		},
	})
}

func TestOnErrorZeroGivesTheWholeRolloutZero(t *testing.T) {
	checkRows(t, []rowsCase{
		{"after rewards", tree{root(step(1), step(2), brokeZero), won}, nil, rows{"0: -0.5 -0.5 -0.5", "1: +0.5"}},
		{"after a negative reward", tree{root(step(-2), brokeZero), won}, nil, rows{"0: -0.5 -0.5", "1: +0.5"}},
		{"after a given turn", tree{root(step(2), asGiven, brokeZero), won}, nil, rows{"0: -0.5", "1: +0.5"}},
		{"with the job's reward", tree{root(step(2), brokeZero), won}, settings{values(4)}, rows{"0: -2 -2", "4: +2"}},
		{
			"another branch keeps the shared reward",
			tree{root(step(3)), from(1, end(1)), from(1, brokeZero)}, nil, rows{"4: +0*2 +2", "0: _ -2"},
		},
	})
}

func TestWhichRolloutsAreLeftOutOfTheBaseline(t *testing.T) {
	seven := rollout.Transition{Outcome: new(7.0)}
	pruneThird := func(j *job) {
		j.config.Strategy.Prune = func(*search.Tree, *search.View) []search.NodeID { return []search.NodeID{3} }
	}
	cutReply := func(s rollout.State) rollout.State {
		s.Truncated = true
		return s
	}
	timedOut := answered(rollout.Transition{Done: true, Stop: rollout.StopTimeLimit, Outcome: new(7.0)})
	givenUp := func(s rollout.State) rollout.State { return s.Ended(rollout.StopFailed, raised) }
	leftOut := func(name string, third edge, want string, with ...setting) rowsCase {
		return rowsCase{name, tree{won, lost, third}, with, rows{"1: +0.5", "0: -0.5", want}}
	}
	checkRows(t, []rowsCase{
		leftOut("no score", root(unscored), "none: no credit"),
		leftOut("a broken environment", root(step(7), broke), "none: no credit"),
		leftOut("a broken environment is not judged", root(step(7), broke), "none: no credit", values(1, 0)),
		leftOut("a failure", failing(root(step(7), end(1)), errBug, errBug), "none: failed"),
		leftOut("a failure is not judged", failing(root(reply, end(1)), errBug, errBug), "none: failed", values(1, 0)),
		leftOut("the player has ended it as failed", root(step(7), givenUp), "none: failed"),
		leftOut("pruned", root(end(7)), "7: pruned", pruneThird),
		leftOut("a token of pictures", root(reply, stopped(rollout.StopPictureToken, seven)), "7: picture-token"),
		leftOut("masked at a limit", root(reply, stopped(rollout.StopMaxSteps, seven)), "7: overlong", maskOverlong),
		leftOut("masked at the environment's limit", root(timedOut), "7: overlong", maskOverlong),
		leftOut("masked for a cut reply", root(cutReply, end(7)), "7: overlong", maskOverlong),
		{"an unfinished rollout", tree{won, lost, root(step(7))}, settings{values(1, 0)}, rows{"1: +0.5", "0: -0.5"}},
		{"a probe counts", tree{won, lost, probe(root(end(5)))}, nil, rows{"1: -1", "0: -2", "5: value-probe"}},
	})
}

func TestTheCreditOfATree(t *testing.T) {
	ofTheManual := tree{root(reply), from(1, end(1)), from(1, end(0)), lost}
	checkRows(t, []rowsCase{
		{"drgrpo", ofTheManual, nil, rows{"1: +0.167*1.5 +0.667*0.75", "0: _ -0.333*0.75", "0: -0.333*1.5"}},
		{
			// z is ±1/√2 in the first subtree and 0 in the second. In the group it is 2/√3 or −1/√3.
			"tree-grpo", ofTheManual, settings{method(credit.TreeGRPO{Form: "sum"})},
			rows{"1: +0.289*1.5 +1.862*0.75", "0: _ -1.284*0.75", "0: -0.577*1.5"},
		},
		{
			"branches that are compared apart",
			tree{root(reply), from(1, end(0)), won, apart(from(1, end(6))), apart(from(1, end(2)))}, nil,
			rows{"0: -0.5 -0.5", "6: _ +2", "2: _ -2", "1: +0.5"},
		},
	})
}

func TestWhichGroupsAreDroppedForEqualRewards(t *testing.T) {
	right := func(value float64) reward.Score { return reward.Score{Value: &value, Extra: []byte(`{"acc": true}`)} }
	penalised := tree{root(badNotes, end(1)), won}
	checkRows(t, []rowsCase{
		{"none by default", tree{won, won}, nil, rows{"1: +0", "1: +0"}},
		{"the rewards differ", tree{won, lost}, settings{dropZeroSpread}, rows{"1: +0.5", "0: -0.5"}},
		{"only a penalty differs", penalised, settings{dropZeroSpread}, slices.Repeat(rows{"1: zero-spread"}, 3)},
		{
			"a broken reward has no keys", tree{won, root(brokeZero)},
			settings{dropZeroSpread, dropBy("key"), scores(1, reward.Score{Failure: raised}), onErrorZero},
			rows{"0: zero-spread", "0: zero-spread"},
		},
		{
			"the named reward does not apply", tree{won, won},
			settings{dropZeroSpread, dropBy("reward1"), values(1, 0), scores(1, reward.Score{}, reward.Score{})},
			rows{"1: +0.5", "0: -0.5"},
		},
		{"by the return", penalised, settings{dropZeroSpread, dropBy("return")}, rows{"1: -0.25", "1: -0.25", "1: +0.25"}},
		{
			"by a key", tree{won, won}, settings{dropZeroSpread, dropBy("acc"), scores(1, right(1), right(2))},
			rows{"1: zero-spread", "2: zero-spread"},
		},
	})
}

// punishMistakes takes 2 from the advantage of the turn of a mistake.
func punishMistakes(j *job) {
	j.credit.Method = credit.Mistake{Base: credit.BaseDrGRPO, Penalty: 2}
	j.config.Estimator.ReadsMistakes = true
}

// names ends a rollout, and names the turn of its mistake.
func names(turn int, outcome float64) move {
	return answered(rollout.Transition{Done: true, Outcome: &outcome, MistakeTurn: &turn})
}

func TestTheTurnOfAMistakeIsPunished(t *testing.T) {
	mistakes := settings{punishMistakes}
	resumed := turn(func(t *rollout.Turn) { t.UnbrokenPrompt = new(rollout.NewTokens('q', 'a')) })
	threshold := search.Strategy{}.SolvedAbove()
	first := reward.Score{Value: new(0.0), Extra: []byte(`{"mistake_turn": 0}`)}
	checkRows(t, []rowsCase{
		{"the first turn", tree{root(reply, names(0, 0)), won}, mistakes, rows{"0: -2.5 +0", "1: +0.5"}},
		{"a later turn", tree{root(reply, reply, names(1, 0)), won}, mistakes, rows{"0: +0 -2.5 +0", "1: +0.5"}},
		{"no turn is named", tree{root(reply, end(0)), won}, mistakes, rows{"0: -0.5 -0.5", "1: +0.5"}},
		{"a success", tree{root(reply, names(0, 1)), lost}, mistakes, rows{"1: +0.5 +0.5", "0: -0.5"}},
		{"just no success", tree{root(names(0, threshold))}, mistakes, rows{fmt.Sprint(threshold, ": -2")}},
		{"each segment", tree{root(segment, reply, names(0, 0))}, mistakes, rows{"0: -2 -2 +0"}},
		{"segments are one turn", tree{root(segment, reply, names(1, 0))}, mistakes, rows{"0: +0 +0 -2"}},
		{
			"notes within the reply",
			tree{root(segment, badNotes, resumed, names(0, 0))}, mistakes, rows{"0: -2", "0: -2", "0: -2 +0"},
		},
		{"a given turn", tree{root(reply, asGiven, names(0, 0)), won}, mistakes, rows{"0: -0.5", "1: +0.5"}},
		{"after a given turn", tree{root(reply, asGiven, reply, names(1, 0))}, mistakes, rows{"0: -2 +0"}},
		{"a reward names it", tree{root(reply, names(1, 0))}, append(mistakes, scores(1, first)), rows{"0: -2 +0"}},
		{
			"a branch answers only for its own turns",
			tree{
				root(reply), from(1, end(0)),
				apart(from(1, names(0, 0))), apart(from(1, names(1, 0))), apart(from(1, end(3))),
			},
			mistakes, rows{"0: +0 +0", "0: _ -1", "0: _ -3", "3: _ +2"},
		},
	})
}

// by is a turn of one agent of a program.
func by(name string) move { return within(rollout.Conversation{Name: name}) }

func within(c rollout.Conversation) move {
	return turn(func(t *rollout.Turn) {
		t.Agent = c.Name
		t.Conversation = &c
	})
}

// ends gives the agent x its own score, and all others 9.
func ends(why rollout.StopReason, x float64) move {
	return stopped(why, rollout.Transition{Outcome: new(9.0), Agents: rollout.AgentScores{"x": &x}})
}

func TestTheBaselineOfAnAgent(t *testing.T) {
	beside := func(third edge) tree {
		return tree{root(by("x"), ends(rollout.StopAnswered, 1)), root(by("x"), ends(rollout.StopAnswered, 0)), third}
	}
	right := func(x float64) reward.Score {
		return reward.Score{Agents: rollout.AgentScores{"x": &x}, Extra: []byte(`{"acc": true}`)}
	}
	common := stopped(rollout.StopAnswered, rollout.Transition{Outcome: new(5.0)})
	unused := within(rollout.Conversation{Name: "x", Unused: "superseded"})
	envTwice := func(j *job) { j.source.Rewards = []engine.Reward{{Reward: reward.Env(), Weight: 2}} }
	absent := beside(root(by("o"), ends(rollout.StopAnswered, 7)))
	untrained := beside(root(by("x"), ends(rollout.StopPictureToken, 7)))
	checkRows(t, []rowsCase{
		{"lacks a rollout without the agent", absent, nil, rows{"1: +0.5", "0: -0.5", "9: +0"}},
		{
			"is dropped by a key", absent[:2], settings{dropZeroSpread, dropBy("acc"), scores(1, right(1), right(2))},
			rows{"1: zero-spread", "2: zero-spread"},
		},
		{
			"lacks it also beside a teacher",
			absent, settings{taught(1), onlyDistill}, rows{"1: +0.75", "0: -0.25", "9: +0.25"},
		},
		{"has a rollout with only a common score", beside(root(by("x"), common)), nil, rows{"1: -1", "0: -2", "5: +3"}},
		{
			"has no penalty for the length of an unused reply",
			beside(root(unused, by("x"), ends(rollout.StopAnswered, 5))), settings{soft},
			rows{"1: -1", "0: -2", "5: superseded", "5: +3"},
		},
		{"is kept by the reward env", absent[:2], settings{envTwice}, rows{"2: +1", "0: -1"}},
		{"lacks a rollout that is not trained", untrained, nil, rows{"1: +0.5", "0: -0.5", "7: picture-token"}},
	})
}

// ownCredit returns these errors in its first calls, and then these advantages for the turns of each rollout.
func ownCredit(advantages [][]*float64, errs ...error) setting {
	own := credit.Estimator{Options: credit.DefaultOptions(), Method: credit.TurnFunc{
		Name: "own", Advantages: func([]credit.Leaf, []credit.Node) ([][]*float64, error) { return advantages, nil },
	}}
	return func(j *job) {
		calls := 0
		j.config.Estimator.Credit = func(_ context.Context, _ *engine.CreditCall, _ string, n credit.Tree) (*credit.Credit, error) {
			calls++
			if calls <= len(errs) {
				return nil, errs[calls-1]
			}
			return own.Estimate(n)
		}
	}
}

func TestACreditOfTheUser(t *testing.T) {
	two := tree{root(reply, end(1)), lost}
	failed := failing(root(reply, end(1)), errBug, errBug)
	all := [][]*float64{{new(3.0), new(4.0)}, {new(5.0)}}
	checkRows(t, []rowsCase{
		{"each turn", two, settings{ownCredit(all)}, rows{"1: +3 +4", "0: +5"}},
		{"a masked turn", two, settings{ownCredit([][]*float64{{nil, new(4.0)}, all[1]})}, rows{"1: _ +4", "0: +5"}},
		{"a masked rollout", two, settings{ownCredit([][]*float64{nil, all[1]})}, rows{"1: masked", "0: +5"}},
		{"a failed rollout", append(two, failed), settings{ownCredit(all)}, rows{"1: +3 +4", "0: +5", "none: failed"}},
		{"it breaks", two, settings{ownCredit(all, errBug)}, rows{"1: credit-failed", "0: credit-failed"}},
		{"a neighbour's failure", two, settings{ownCredit(all, errNeighbour)}, rows{"1: +3 +4", "0: +5"}},
		{"a short outage", two, settings{ownCredit(all, errOutage)}, rows{"1: +3 +4", "0: +5"}},
	})
}

// taught adds a teacher whose logprobs are 0.25 above those of the policy. It can read a row of two turns.
func taught(weight float64) setting {
	return func(j *job) {
		j.source.Teacher = &teacher.Teacher{
			Weight: weight, Window: 5, Version: func() rollout.PolicyVersion { return "0" },
			Score: func(_ context.Context, _ rollout.Tokens, ids []rollout.TokenID, _ int) (policy.Scores, error) {
				return policy.Scores{Logprobs: slices.Repeat([]float32{-0.75}, len(ids))}, nil
			},
		}
	}
}

func TestWhatATeacherAdds(t *testing.T) {
	none := root(unscored)
	checkRows(t, []rowsCase{
		{"beside rewards", tree{won, lost}, settings{taught(1)}, rows{"1: +0.75", "0: -0.25"}},
		{"without rewards", tree{none, none}, settings{taught(1)}, rows{"none: +0.25", "none: +0.25"}},
		{
			"the steps of broken episodes earn nothing",
			tree{root(step(4), broke), root(broke)},
			settings{taught(1)},
			rows{"none: +0.25 +0.25", "none: +0.25"},
		},
		{
			"the job's reward has replaced the steps",
			tree{root(step(4), unscored), none},
			settings{taught(1), scores(1, reward.Score{}, reward.Score{})},
			rows{"none: +0.25 +0.25", "none: +0.25"},
		},
		{"the credit broke", tree{won}, settings{taught(1), ownCredit(nil, errBug)}, rows{"1: credit-failed"}},
		{"a missing reward is no 0", tree{won, none}, settings{taught(1)}, rows{"1: +0.25", "none: no credit"}},
		{"rewards do not count", tree{lost, none}, settings{taught(1), onlyDistill}, rows{"0: +0.25", "none: +0.25"}},
		{
			"an outage that is not waited for", tree{won, failing(root(reply, end(1)), errOutage, errOutage)},
			settings{taught(1), neverWait}, rows{"1: +0.25", "none: failed"},
		},
		{"it only gives logprobs", tree{none}, settings{taught(0)}, rows{"none: no credit"}},
		{"too long", tree{won, root(reply, reply, end(1))}, settings{taught(1)}, rows{"1: +0.25", "1: teacher-window"}},
	})
}

func TestWhichGroupsAreMarkedAsZeroSpread(t *testing.T) {
	agentWon := root(by("x"), ends(rollout.StopAnswered, 1))
	for _, c := range []struct {
		name string
		tree tree
		with settings
		want bool
	}{
		{"equal rewards", tree{won, won}, nil, true},
		{"different rewards", tree{won, lost}, nil, false},
		{"equal scores of an agent", tree{agentWon, agentWon}, nil, true},
		{"those beside a teacher", tree{agentWon, agentWon}, settings{taught(1)}, false},
		{"no score of an agent counts", tree{root(by("x"), ends(rollout.StopPictureToken, 1))}, nil, false},
		{"a teacher has something to teach", tree{won, won}, settings{taught(1)}, false},
		{"the credit broke", tree{won, won}, settings{ownCredit(nil, errBug)}, false},
	} {
		assert.Equal(t, c.want, play(t, c.tree, c.with...).rows.Samples[0].Info.ZeroSpread, c.name)
	}
}

func TestWhichFailuresAreTriedAgain(t *testing.T) {
	after := func(errs ...error) tree { return tree{failing(root(reply, end(1)), errs...), lost} }
	recovered, failed := rows{"1: +0.5 +0.5", "0: -0.5"}, rows{"none: failed", "0: +0"}
	checkRows(t, []rowsCase{
		{"one failure", after(errBug), nil, recovered},
		{"more failures than retries", after(errBug, errBug), nil, failed},
		{"a neighbour uses no retry", after(errNeighbour, errNeighbour, errBug), nil, recovered},
		{"a refusal would come again", after(errRefused), nil, failed},
		{"the policy has tried again itself", after(&policy.Error{Kind: policy.KindTimeout}), nil, failed},
		{"an outage that is not waited for", after(errOutage, errOutage), settings{neverWait}, failed},
	})
}

func TestAGroupThatWouldBeBiasedIsHandedBack(t *testing.T) {
	down := reward.Score{Failure: blame.Failure(blame.Outage, "down", errOutage)}
	raises := reward.Score{Failure: raised}
	shown := func(s rollout.State) rollout.State {
		return s.WithMessages(rollout.User("see").WithPicture(rollout.Picture{SHA256: "a"}))
	}
	teacherFails := func(j *job) {
		j.source.Teacher.Score = func(context.Context, rollout.Tokens, []rollout.TokenID, int) (policy.Scores, error) {
			return policy.Scores{}, errBug
		}
	}
	for _, c := range []struct {
		name string
		tree tree
		with settings
	}{
		{"an outage of the environment", tree{won, failing(lost, errOutage, errOutage)}, nil},
		{"an outage after a bug", tree{failing(won, errBug, errBug), failing(lost, errOutage, errOutage)}, nil},
		{"an outage of a reward", tree{won, lost}, settings{scores(1, value(1), down), onErrorZero}},
		{"an outage of the credit", tree{won}, settings{ownCredit([][]*float64{{new(1.0)}}, errOutage, errOutage)}},
		{"a reward has never worked", tree{won, lost}, settings{scores(1, raises, raises), onErrorZero, wholeRun}},
		{"the value model cannot see a picture", tree{won, root(reply, shown)}, settings{model()}},
		{"a teacher fails", tree{won, lost}, settings{taught(1), teacherFails}},
		{"a rollout is cancelled", tree{won, root(reply, stopped(rollout.StopCancelled, rollout.Transition{}))}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, c.tree, c.with...)
			assert.Error(t, j.handedBack)
			assert.Empty(t, j.rows.Samples)
		})
	}
}

type foldError struct{ error }

func (foldError) InFold() bool { return true }

func TestOnlyASuccessIsGivenAsAPrefix(t *testing.T) {
	proven := func(j *job) { j.task.Solved.Proven = true }
	next := reward.Score{Failure: raised}
	breaksOnce := scoredBy(1, func([]reward.Sample) []reward.Score {
		answer := next
		next = value(2)
		return []reward.Score{answer}
	})
	// The given turn has the reward 0.25, and a success needs more than 0.5.
	solution := func(last move, errs ...error) setting {
		return func(j *job) {
			j.task.Solved = &rollout.Solved{}
			j.source.SolvedAbove = 0.5
			j.script.can.Follow = func(context.Context, agent.Expansion) (_, _ rollout.State, _ error) {
				if len(errs) > 0 {
					err := errs[0]
					errs = errs[1:]
					return rollout.State{}, rollout.State{}, err
				}
				start := step(0.25)(rollout.NewState(j.task, nil, nil, nil))
				return start.AsGiven(), last(start), nil
			}
		}
	}
	for _, c := range []struct {
		name   string
		with   settings
		given  int32
		reward float64
	}{
		{"a success", settings{solution(end(1))}, 1, 1.25},
		{"just no success", settings{solution(end(0.25))}, 0, 1},
		{"no reward", settings{solution(broke)}, 0, 1},
		{"the job's reward decides", settings{solution(end(1)), values(0)}, 0, 0},
		{"a proven one is not scored again", settings{solution(broke), proven}, 1, 1.25},
		{"it is not reproduced", settings{solution(end(1), &agent.UnreproducedError{})}, 0, 1},
		{"one failure", settings{solution(end(1), errBug)}, 1, 1.25},
		{"more failures than retries", settings{solution(end(1), errBug, errBug)}, 0, 1},
		{"a refusal would come again", settings{solution(end(1), errRefused)}, 0, 1},
		{"an outage says nothing about it", settings{solution(end(1), errBug, errOutage)}, 1, 1.25},
		{"nor does a neighbour's failure", settings{solution(end(1), errBug, errNeighbour)}, 1, 1.25},
		{"nor does a failure in a fold", settings{solution(end(1), errBug, foldError{errBug})}, 1, 1.25},
		{"a reward that broke is asked again", settings{solution(end(1)), breaksOnce}, 1, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, tree{won}, c.with...)
			require.NoError(t, j.err)
			assert.Equal(t, c.given, j.rows.Samples[0].GivenTurns)
			assert.Equal(t, &c.reward, j.rows.Samples[0].Reward)
		})
	}
}

// model adds a value model that always gives this answer.
func model(answer ...*float64) setting {
	ask := func(context.Context, engine.Access, *rollout.State, []rollout.State) ([]*float64, error) {
		return answer, nil
	}
	return func(j *job) { j.config.Values = &engine.Values{Ask: ask} }
}

func TestANodeHasItsEstimateOnlyWithoutARewardBelow(t *testing.T) {
	for _, c := range []struct {
		name string
		last move
		with settings
		want *float64
	}{
		{"a reward", end(1), settings{model(new(0.5))}, new(1.0)},
		{"no reward", unscored, settings{model(new(0.5))}, new(0.5)},
		{"a teacher is no reward", unscored, settings{model(new(0.5)), taught(1)}, new(0.5)},
		{"not a number", unscored, settings{model(new(math.NaN()))}, nil},
		{"infinite", unscored, settings{model(new(math.Inf(-1)))}, nil},
		{"missing", unscored, settings{model(nil)}, nil},
		{"too many values", unscored, settings{model(new(0.5), new(0.5))}, nil},
	} {
		assert.Equal(t, c.want, play(t, tree{root(reply), from(1, c.last)}, c.with...).rows.Nodes[1].Value, c.name)
	}
}

func TestARolloutFailsIfTheUsersValueModelDoes(t *testing.T) {
	j := play(t, tree{won, root(reply, end(0))}, func(j *job) {
		j.config.Values = &engine.Values{EveryNode: true}
		j.config.Values.Ask = func(_ context.Context, _ engine.Access, _ *rollout.State, path []rollout.State) (
			[]*float64, error,
		) {
			if path[0].Len() > 1 {
				return nil, errBug
			}
			return []*float64{new(0.5)}, nil
		}
	})
	require.Len(t, j.rows.Samples, 1)
	assert.Equal(t, "1: +0", drawRow(j.rows.Samples[0]))
	assert.Equal(t, new(0.5), j.rows.Samples[0].Info.Estimate)
}

func TestEachSeedAndDrawGivesRowsTheirOwnIDs(t *testing.T) {
	groups := map[rollout.GroupID]int{}
	rollouts := map[rollout.RolloutID]int{}
	for _, seed := range []engine.Seed{"1", "2"} {
		for draw := range 2 {
			j := play(t, tree{won, lost}, func(j *job) {
				j.config.Seed = seed
				j.task.Draw = draw
			})
			for _, s := range j.rows.Samples {
				groups[s.GroupID]++
				rollouts[s.RolloutID]++
			}
		}
	}
	assert.Len(t, groups, 4)
	assert.Len(t, rollouts, 8)
}

func TestTheBestRewardSaysWhetherATaskIsSolved(t *testing.T) {
	for _, c := range []struct {
		name          string
		tree          tree
		tasks, solved int
	}{
		{"one success", tree{lost, won, lost}, 1, 1},
		{"a negative reward", tree{root(end(-1))}, 1, 0},
		{"an unfinished rollout", tree{lost, root(step(1))}, 1, 0},
		{"no reward", tree{root(unscored)}, 0, 0},
	} {
		got := play(t, c.tree).count.SolvedTasks
		assert.Equal(t, []int{c.tasks, c.solved}, []int{got.Tasks, got.Solved}, c.name)
	}
}

func TestABranchWithoutARewardHasNoLossOfItsOwn(t *testing.T) {
	fork := tree{root(reply), from(1, unscored), from(1, end(1)), lost}
	checkRows(t, []rowsCase{
		// The root weighs 3. The trunk gets half of that, and its failed branch takes half of the trunk's.
		{"it trains the shared turn", fork, nil, rows{"none: +0.5*0.75 _", "1: _ +0.5*0.75", "0: -0.5*1.5"}},
		{
			"several edges",
			tree{root(reply), from(1, end(1)), from(1, reply), from(3, broke), lost},
			nil, rows{"1: +0.5*0.75 +0.5*0.75", "none: _ _ _", "0: -0.5*1.5"},
		},
		{
			"only a teacher counts",
			tree{root(reply), from(1, unscored), from(1, end(0))},
			settings{taught(1), onlyDistill},
			rows{"none: +0.25*2 +0.25", "0: _ +0.25"},
		},
	})
	// A trainer can bring its own rewards.
	assert.Equal(t, []int8{0, 1}, play(t, tree{root(unscored), won}).rows.Samples[0].LossMask)
}
