package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// A script has one word for each event: ok and fail for a rollout, paid and broke for a reward, a
// capital letter for a group that is held back, and rest for a time at which nothing plays. What the
// breaker decides stands in brackets after the event.
func TestBreakerScripts(t *testing.T) {
	for name, c := range map[string]struct {
		limit  int
		script string
	}{
		"a group waits for good rollouts and rewards": {3, "fail A ok ok paid paid[A]"},
		"groups keep their order":                     {3, "fail A ok paid fail B ok paid[A] ok paid[B]"},
		"failures in a row":                           {3, "ok fail A fail fail[3]"},
		"a good result ends the row":                  {3, "fail fail ok fail fail ok"},
		"good rollouts do not hide broken rewards":    {3, "ok broke ok broke ok broke[3]"},
		"no limit":                     {-1, "fail A[A] fail fail fail"},
		"an idle feed gets its groups": {9, "ok paid fail A fail B rest[A][B] ok"},
		"only failures":                {9, "fail A rest[1]"},
		"only broken rewards":          {9, "ok broke A rest[1]"},
		"the last tasks failed":        {9, "ok fail fail A fail rest[3]"},
	} {
		b, f := Breaker[string]{limit: c.limit}, &rollout.Failure{}
		var got []string
		for word := range strings.FieldsSeq(c.script) {
			event, _, _ := strings.Cut(word, "[")
			verdict, groups := b.Tripped, b.Due
			switch event {
			case "ok":
				b.Plays.add("t", nil)
			case "fail":
				b.Plays.add("t", f)
			case "paid":
				b.Rewards.add("t", nil)
			case "broke":
				b.Rewards.add("t", f)
			case "rest":
				verdict, groups = func() error { return b.AtEnd(2) }, b.All
			default:
				b.Hold(event, 2)
			}
			if e, ok := errors.AsType[*GaveUpError](verdict()); ok {
				got = append(got, fmt.Sprintf("%s[%d]", event, e.InARow))
				break
			}
			for _, g := range groups() {
				event += "[" + g + "]"
			}
			got = append(got, event)
		}
		require.Equal(t, c.script, strings.Join(got, " "), name)
	}
}

func TestWithoutALimitTheLastFailuresAreWritten(t *testing.T) {
	for limit, givesUp := range map[int]bool{100: true, -1: false} {
		b := NewBreaker[int](GiveUp{After: limit}, Earlier{Rollouts: 1})
		b.Add("t", Results{Plays: Streak{Failed: 9}}, &rollout.Failure{})
		require.Equal(t, givesUp, b.AtEnd(4) != nil, "limit %d", limit)
	}
}

func TestBadTasksStopAJobOnlyIfThereAreNoOthers(t *testing.T) {
	bad := rollout.InfrastructureFailure(blame.BadTask(errors.New("the reference gets 0")), "environment")
	var ofAWorker Results
	for range 100 {
		ofAWorker.Plays.add("t", bad)
	}
	b := NewBreaker[int](GiveUp{After: 2}, Earlier{})
	b.Add("t", ofAWorker, bad)
	require.NoError(t, b.Tripped())
	require.ErrorContains(t, b.AtEnd(1), "every task is left out; the first: ")
	require.ErrorContains(t, b.AtEnd(1), "the reference gets 0")

	b.Add("t", Results{Plays: Streak{LeftOut: maxLeftOut - 100}}, bad)
	require.ErrorContains(t, b.Tripped(), "every task is left out")

	b.Plays.add("t", nil)
	b.Add("t", ofAWorker, bad)
	require.NoError(t, b.Tripped())
	require.NoError(t, b.AtEnd(1))
}

func TestAFaultThatFailsAllInFlightDoesNotTrip(t *testing.T) {
	for good, want := range []int{3, 10} {
		b := NewBreaker[int](GiveUp{After: 3}, Earlier{})
		b.Plays.Good = good
		b.Cover(5)
		b.Cover(1)
		for b.Tripped() == nil {
			b.Plays.add("t", &rollout.Failure{})
		}
		require.Equal(t, want, b.Plays.Failed, "after %d good rollouts", good)
	}
}

func TestTheDefaultLimitNeedsFailuresOfFourGroups(t *testing.T) {
	for _, c := range []struct {
		name, tasks string // a letter is a failure of that task, and a dot a good result
		isDefault   bool
		trips       bool
	}{
		{"one bad row", "aaaaaaaaaaaa", true, false},
		{"three bad rows", "abcabcabc", true, false},
		{"four bad rows", "abcd", true, true},
		{"a good result between them", "abc.dddd", true, false},
		{"the job's own limit", "aaaa", false, true},
	} {
		limit := GiveUp{After: 4, IsDefault: c.isDefault}
		alone, owner := NewBreaker[int](limit, Earlier{}), NewBreaker[int](limit, Earlier{})
		for _, letter := range c.tasks {
			task, f := rollout.TaskID(letter), &rollout.Failure{}
			if letter == '.' {
				f = nil
			}
			alone.Rewards.add(task, f)
			var ofAWorker Results
			ofAWorker.Rewards.add(task, f)
			owner.Add(task, ofAWorker, f)
		}
		require.Equal(t, c.trips, alone.Tripped() != nil, c.name)
		require.Equal(t, c.trips, owner.Tripped() != nil, c.name)
	}
}

func TestAJudgeThatFailsForOneRowDoesNotEndATraining(t *testing.T) {
	b := NewBreaker[int](GiveUp{After: 100}, Earlier{Rollouts: 8})
	for range maxJudgeFailures {
		b.Judge.add("a", &rollout.Failure{})
	}
	require.NoError(t, b.AtRest())
	require.Error(t, b.AtEnd(8))
	b.Judge.add("b", &rollout.Failure{})
	require.Error(t, b.AtRest())
}

func TestTheLastFailureStandsOnlyForOthersOfItsKind(t *testing.T) {
	typo := blame.Failure(blame.Policy, "reward_raised", errors.New("score.py:2: NameError: name 'typo' is not defined"))
	down := blame.Failure(blame.Outage, "reward_unreachable", errors.New("score.py:5: ConnectionError: down"))
	for _, c := range []struct {
		results []*rollout.Failure
		want    blame.Resume
	}{
		{[]*rollout.Failure{typo, typo, typo}, blame.ResumeCannotHelp},
		{[]*rollout.Failure{down, down, down}, blame.ResumeHelps},
		{[]*rollout.Failure{down, typo, typo}, blame.ResumeUnknown},
		{[]*rollout.Failure{typo, typo, down}, blame.ResumeUnknown},
		{[]*rollout.Failure{typo, down, nil, typo, typo, typo}, blame.ResumeCannotHelp},
	} {
		b := Breaker[string]{limit: 3}
		for _, f := range c.results {
			b.Rewards.add("t", f)
		}
		var gaveUp *GaveUpError
		require.ErrorAs(t, b.Tripped(), &gaveUp)
		require.Equal(t, c.want, gaveUp.Resume(), "%v", c.results)
	}
}

func TestOneBadLastTaskOfAnUnknownSizeIsWritten(t *testing.T) {
	b := NewBreaker[int](GiveUp{After: 100}, Earlier{})
	b.Add("good", Results{Plays: Streak{Good: 4}}, nil)
	b.Add("bad", Results{Plays: Streak{Failed: 4}}, &rollout.Failure{})
	require.NoError(t, b.AtEnd(0))
	b.Add("another", Results{Plays: Streak{Failed: 4}}, &rollout.Failure{})
	require.Error(t, b.AtEnd(0))
}

// Branches play last in a tree, so a job whose replays differ can end in a row of such failures.
func TestReplaysThatDifferAtTheEndAreNoSignOfALostServer(t *testing.T) {
	differs, other := &rollout.Failure{Cause: "replay_differs"}, &rollout.Failure{}
	for name, c := range map[string]struct {
		results []*rollout.Failure
		givesUp bool
	}{
		"only branches fail":      {[]*rollout.Failure{nil, differs, differs, differs}, false},
		"one bad task among them": {[]*rollout.Failure{nil, differs, other, other}, false},
		"a lost server too":       {[]*rollout.Failure{nil, other, other, other, differs}, true},
		"a lost server later":     {[]*rollout.Failure{differs, nil, other, other, other}, true},
		"nothing works":           {[]*rollout.Failure{differs, differs, differs}, true},
	} {
		b := NewBreaker[int](GiveUp{After: 100}, Earlier{})
		for _, f := range c.results {
			b.Plays.add("t", f)
		}
		require.Equal(t, c.givesUp, b.AtEnd(2) != nil, name)
	}
}

func TestACoordinatorCountsTheReplaysThatDifferInAGroup(t *testing.T) {
	b := NewBreaker[int](GiveUp{After: 100}, Earlier{})
	b.Add("t", Results{Plays: Streak{Good: 2, Failed: 4}}, &rollout.Failure{Cause: "replay_differs"})
	require.NoError(t, b.AtEnd(2))
}
