package teacher

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/dataset"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

var question = taskOf(rollout.User("Q"))

// taught returns what a row must be after its teacher: the row without arrays, and the arrays apart. The
// teacher's text is found by a replacement in the row's text, and the sampled positions by the row's mask.
func taught(s dataset.Sample, keys Keys, weight float64) (row dataset.Sample, logprobs []float32, topIDs []int32, topLogprobs []float32) {
	if !s.Valid {
		return s, nil, nil, nil
	}
	logprobs = make([]float32, s.Len())
	if keys.TopK > 0 {
		topIDs = make([]int32, s.Len()*keys.TopK)
		topLogprobs = make([]float32, s.Len()*keys.TopK)
	}
	for at, sampled := range s.SampledMask {
		if sampled == 0 {
			continue
		}
		prefix := decode(s.TokenIDs[:at])
		if keys.Hint != "" {
			prefix = strings.Replace(prefix, "<user>Q|", "<user>Q\n\nHINT|", 1)
		}
		logprobs[at] = logprobOf(prefix + decode(s.TokenIDs[at:at+1]))
		for rank := range keys.TopK {
			topIDs[at*keys.TopK+rank], topLogprobs[at*keys.TopK+rank] = alternative(prefix, rank)
		}
		s.Advantages[at] += float32(weight) * (logprobs[at] - s.Logprobs[at]) // all of these numbers are exact in binary
	}
	return s, logprobs, topIDs, topLogprobs
}

func TestEachSampledTokenGetsTheScoreOfItsOwnPrefix(t *testing.T) {
	log := newLog(t)
	plays := 0
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]node, rapid.IntRange(1, 6).Draw(t, "turns"))
		for i := range nodes {
			nodes[i] = node{
				parent:  rapid.IntRange(0, i).Draw(t, "parent"),
				reply:   rapid.SampledFrom([]string{"", "a", "b", "ab"}).Draw(t, "reply"),
				leftOut: rapid.IntRange(0, 4).Draw(t, "left out") == 4,
			}
		}
		keys := Keys{TopK: rapid.IntRange(0, 3).Draw(t, "top_k"), Hint: rapid.SampledFrom([]string{"", "hint"}).Draw(t, "hint")}
		weight := rapid.SampledFrom([]float64{0, 0.5, 2}).Draw(t, "weight")
		plays++
		task := question
		task.Draw = plays // so the log has nothing for it
		for _, from := range []string{"the server", "the log"} {
			teacher, server := newTeacher(keys, weight)
			rows := rowsOf(t, task, nodes...)
			require.NoError(t, teacher.Teach(t.Context(), log, task, rows))
			for i, before := range rowsOf(t, task, nodes...) {
				want, logprobs, topIDs, topLogprobs := taught(*before, keys, weight)
				got := *rows[i]
				require.Equal(t, logprobs, column(&got, rollout.ArrayTeacherLogprobs).Floats(), "row %d from %s", i, from)
				require.Equal(t, topIDs, column(&got, rollout.ArrayTeacherTopIDs).Ints(), "row %d from %s", i, from)
				require.Equal(t, topLogprobs, column(&got, rollout.ArrayTeacherTopLogprobs).Floats(), "row %d from %s", i, from)
				got.Arrays = want.Arrays
				require.Equal(t, want, got, "only the advantages change, and the hint is nowhere: row %d from %s", i, from)
			}
			require.LessOrEqual(t, len(server.requests), len(rows))
			if from == "the log" {
				require.Empty(t, server.requests)
			}
		}
	})
}

func TestATurnIsSentOnce(t *testing.T) {
	teacher, server := newTeacher(Keys{}, 1)
	rows := rowsOf(t, question, node{0, "a", false}, node{1, "b", false}, node{1, "c", false}, node{1, "c", false}, node{0, "invalid", true})
	require.NoError(t, teacher.Teach(t.Context(), newLog(t), question, rows))
	require.ElementsMatch(t, []string{
		"<user>Q|<assistant>→a|<user>go on|<assistant>b|",
		"<user>Q|<assistant>a|<user>go on|<assistant>→c|",
	}, server.requests)
}

func TestTheLogAnswersOnlyTheSameQuestion(t *testing.T) {
	type call struct {
		teacher *Teacher
		task    rollout.Task
		row     *dataset.Sample
	}
	for _, c := range []struct {
		name     string
		change   func(*call)
		requests int
	}{
		{"the same", func(*call) {}, 0},
		{"another weight", func(c *call) { c.teacher.Weight = 2 }, 0},
		{"another teacher", func(c *call) { c.teacher.Name = "bigger" }, 1},
		{"other weights", func(c *call) { c.teacher.Version = func() rollout.PolicyVersion { return "2" } }, 1},
		{"another top_k", func(c *call) { c.teacher.TopK = 1 }, 1},
		{"no hint", func(c *call) { c.teacher.Hint = "" }, 1},
		{"another hint of the same length", func(c *call) { c.task.Row = []byte(`{"hint": "TNIH"}`) }, 1},
		{"another last id", func(c *call) { c.row.TokenIDs[c.row.Len()-1]++ }, 1},
		{"the same ids with a shorter reply", func(c *call) { c.row = rowOf("<user>Q|<assistant>a", "b") }, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := newLog(t)
			first, _ := newTeacher(Keys{Hint: "hint"}, 1)
			require.NoError(t, first.Teach(t.Context(), log, question, []*dataset.Sample{rowOf("<user>Q|<assistant>", "ab")}))
			second, server := newTeacher(Keys{Hint: "hint"}, 1)
			again := call{second, question, rowOf("<user>Q|<assistant>", "ab")}
			c.change(&again)
			require.NoError(t, second.Teach(t.Context(), log, again.task, []*dataset.Sample{again.row}))
			require.Len(t, server.requests, c.requests)
		})
	}
}

func TestTheTeachersPartOfAnAdvantage(t *testing.T) {
	teachers := logprobOf("pa")
	for _, c := range []struct {
		name                     string
		anchor, advantages, want []float32
	}{
		{"against the policy's logprob", nil, []float32{0, 3}, []float32{0, 3 + (teachers+1)/2}},
		{"against the anchor, if there is one", []float32{0, -4}, []float32{0, 3}, []float32{0, 3 + (teachers+4)/2}},
		{"a row without credit gets none", nil, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			row := rowOf("p", "a")
			row.Logprobs[1] = -1
			row.AnchorLogprobs = c.anchor
			row.Advantages = c.advantages
			teacher, _ := newTeacher(Keys{}, 0.5)
			require.NoError(t, teacher.Teach(t.Context(), newLog(t), question, []*dataset.Sample{row}))
			require.Equal(t, c.want, row.Advantages)
			require.Equal(t, []float32{0, teachers}, column(row, rollout.ArrayTeacherLogprobs).Floats())
		})
	}
}

func TestATurnWithoutIDsNeedsNoTeacher(t *testing.T) {
	teacher, server := newTeacher(Keys{TopK: 2}, 1)
	row := rowOf("p", "")
	require.NoError(t, teacher.Teach(t.Context(), newLog(t), question, []*dataset.Sample{row}))
	require.Empty(t, server.requests)
	require.Empty(t, row.Arrays)
}

func TestRolloutsBeyondTheWindow(t *testing.T) {
	const length, hint = len("<user>Q|<assistant>long|"), len("\n\nHINT")
	for _, c := range []struct {
		name   string
		keys   Keys
		window int
		want   map[rollout.RolloutID]bool
	}{
		{"the window is not known", Keys{}, 0, map[rollout.RolloutID]bool{}},
		{"one more id fits", Keys{}, length + 1, map[rollout.RolloutID]bool{}},
		{"the row fills the window", Keys{}, length, map[rollout.RolloutID]bool{"2": true}},
		{"the hint fits", Keys{Hint: "hint"}, length + hint + 1, map[rollout.RolloutID]bool{}},
		{"the hint fills the window", Keys{Hint: "hint"}, length + hint, map[rollout.RolloutID]bool{"2": true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			teacher, _ := newTeacher(c.keys, 1)
			teacher.Window = c.window
			got, err := teacher.Unfit(question, rowsOf(t, question, node{0, "a", false}, node{0, "long", false}, node{0, "longer, but invalid", true}))
			require.NoError(t, err)
			require.Equal(t, c.want, got)
			require.Equal(t, len(c.want) > 0, teacher.LeftOut())
		})
	}
}

func TestAServerThatFails(t *testing.T) {
	for _, c := range []struct {
		name    string
		err     error
		awaited bool
	}{
		{"unreachable", &policy.Error{Kind: policy.KindUnreachable}, true},
		{"overloaded", &policy.Error{Kind: policy.KindOverloaded}, true},
		{"refused", &policy.Error{Kind: policy.KindRefused}, false},
		{"a bad reply", &policy.Error{Kind: policy.KindBadReply}, false},
		{"the job is the cause", blame.Mark(blame.Job, &policy.Error{Kind: policy.KindServer}), false},
		{"no error of a server", errors.New("a bug"), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			teacher, server := newTeacher(Keys{}, 1)
			failures := 2
			teacher.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
				if failures == 0 {
					return server.score(ctx, prefix, ids, k)
				}
				failures--
				return policy.Scores{}, c.err
			}
			synctest.Test(t, func(t *testing.T) {
				row := rowOf("p", "a")
				err := teacher.Teach(blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Minute}), newLog(t), question, []*dataset.Sample{row})
				if !c.awaited {
					require.ErrorIs(t, err, c.err)
					require.Empty(t, row.Arrays)
					return
				}
				require.NoError(t, err)
				require.Equal(t, []float32{0, logprobOf("pa")}, column(row, rollout.ArrayTeacherLogprobs).Floats())
			})
		})
	}
}

func TestWrongScoresReachNeitherRowNorLog(t *testing.T) {
	log := newLog(t)
	teacher, server := newTeacher(Keys{}, 1)
	teacher.Score = func(context.Context, rollout.Tokens, []rollout.TokenID, int) (policy.Scores, error) {
		return policy.Scores{Logprobs: []float32{0.5}}, nil
	}
	rows := []*dataset.Sample{rowOf("p", "a")}
	require.ErrorContains(t, teacher.Teach(t.Context(), log, question, rows), "the logprob 0.5")
	require.Empty(t, rows[0].Arrays)
	teacher.Score = server.score
	require.NoError(t, teacher.Teach(t.Context(), log, question, rows))
	require.Len(t, server.requests, 1)
}

func TestCheck(t *testing.T) {
	good := func() policy.Scores {
		return policy.Scores{Logprobs: []float32{-1, 0}, TopIDs: make([]rollout.TokenID, 6), TopLogprobs: slices.Repeat([]float32{-2}, 6)}
	}
	for _, c := range []struct {
		name   string
		change func(*policy.Scores)
		want   string
	}{
		{"as asked", func(*policy.Scores) {}, ""},
		{"a rounding error above 0", func(s *policy.Scores) { s.Logprobs[1] = 1e-4 }, ""},
		{"one logprob too many", func(s *policy.Scores) { s.Logprobs = append(s.Logprobs, -1) }, "3 logprobs"},
		{"too few ids", func(s *policy.Scores) { s.TopIDs = s.TopIDs[1:] }, "5 most likely ids"},
		{"too few logprobs of those", func(s *policy.Scores) { s.TopLogprobs = s.TopLogprobs[1:] }, "top_k 3"},
		{"a probability", func(s *policy.Scores) { s.Logprobs[0] = 0.001 }, "the logprob 0.001"},
		{"not a number", func(s *policy.Scores) { s.Logprobs[1] = float32(math.NaN()) }, "the logprob NaN"},
		{"impossible", func(s *policy.Scores) { s.TopLogprobs[5] = float32(math.Inf(-1)) }, "the logprob -Inf"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := good()
			c.change(&s)
			err := Check(s, 2, 3)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.Equal(t, good(), s)
		})
	}
}
