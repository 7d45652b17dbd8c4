package rollout_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// In these tests, each letter is a token.
func encode(text string) (ids []rollout.TokenID) {
	for _, letter := range text {
		ids = append(ids, rollout.TokenID(letter))
	}
	return ids
}

func decode(ids []rollout.TokenID) string {
	var text strings.Builder
	for _, id := range ids {
		text.WriteRune(rune(id))
	}
	return text.String()
}

type (
	turns = []*rollout.Turn
	edit  = func(*rollout.Turn)
)

// turn returns a whole reply of the agent's loop.
func turn(prompt, sampled string, edits ...edit) *rollout.Turn {
	reply := rollout.Completion{Tokens: encode(sampled), Finish: rollout.FinishStop}
	t := rollout.NewTurn(rollout.NewTokens(encode(prompt)...), reply)
	t.Reply = new(rollout.Assistant(sampled))
	t.Transition = &rollout.Transition{Action: rollout.Text{}}
	for _, apply := range edits {
		apply(t)
	}
	return t
}

func logOf(log ...*rollout.Turn) rollout.State { return rollout.State{}.WithTurn(log...) }

func fold(t *rollout.Turn) {
	t.Tag = rollout.TagFold
	t.Transition = nil
	t.Accepted = true
}

func rejected(t *rollout.Turn) { t.Accepted = false }
func inPlace(t *rollout.Turn)  { t.InPlace = true }
func cut(t *rollout.Turn)      { t.Finish = rollout.FinishLength }
func subagent(t *rollout.Turn) { t.Agent = "sub" }

// segment leaves the reply open.
func segment(t *rollout.Turn) {
	t.Finish = rollout.FinishLength
	t.Transition.Action = rollout.TokenChunk{}
}

func version(n int) edit { return func(t *rollout.Turn) { t.ContextVersion = n } }

func within(c rollout.Conversation) edit { return func(t *rollout.Turn) { t.Conversation = &c } }

// unbroken gives a segment the prompt that it would have without a rewrite inside its reply.
func unbroken(prompt string) edit {
	return func(t *rollout.Turn) { t.UnbrokenPrompt = new(rollout.NewTokens(encode(prompt)...)) }
}

var untrained = within(rollout.Conversation{Unused: "untrained"})

// drawRows writes the tag and the prompt of each row, its [sampled tokens] and its (observations).
func drawRows(log turns) string {
	var rows []string
	for _, region := range rollout.Regions(slices.Values(log)) {
		row := string(region.Tag) + " "
		for piece := range region.Pieces() {
			switch piece.Kind {
			case rollout.PieceBase:
				row += decode(piece.IDs)
			case rollout.PieceGenerated:
				row += "[" + decode(piece.IDs) + "]"
			case rollout.PieceObservation:
				row += "(" + decode(piece.IDs) + ")"
			}
		}
		rows = append(rows, row)
	}
	return strings.Join(rows, ", ")
}

func TestWhichTurnsShareARow(t *testing.T) {
	second := within(rollout.Conversation{Number: 1})
	for _, c := range []struct {
		name string
		// later follows the reply A to the prompt q.
		later turns
		want  string
	}{
		{"the prompt goes on", turns{turn("qAo", "B")}, "task q[A](o)[B]"},
		{"nothing lies between segments", turns{turn("qA", "B")}, "task q[A][B]"},
		{"an empty reply", turns{turn("qAo", "")}, "task q[A](o)"},
		{"the template has changed the reply", turns{turn("qao", "B")}, "task q[A], task qao[B]"},
		{"the same request again", turns{turn("q", "AB")}, "task q[A], task q[AB]"},
		{"a step back", turns{turn("qAo", "B"), turn("qAp", "C")}, "task q[A](o)[B], task qAp[C]"},
		{"a retold fold", turns{turn("r", "N", fold), turn("qn", "B")}, "task q[A], fold r[N], task qn[B]"},
		{"a fold that is not in place", turns{turn("qAr", "N", fold)}, "task q[A], fold qAr[N]"},
		{"a fold of two turns", turns{turn("r", "M", fold), turn("rMs", "N", fold)}, "task q[A], fold r[M](s)[N]"},
		{"a fold in place", turns{turn("qAr", "N", fold, inPlace), turn("qn", "B")}, "task q[A](r)[N], task qn[B]"},
		{"a fold in place on other ids", turns{turn("qar", "N", fold, inPlace)}, "task q[A], fold qar[N]"},
		{"a subagent", turns{turn("qAs", "S", subagent), turn("qAo", "B")}, "task q[A](o)[B], task qAs[S]"},
		{"an untrained reply", turns{turn("qAs", "S", untrained), turn("qAo", "B")}, "task q[A](o)[B], task qAs[S]"},
		{
			"three conversations interleave",
			turns{turn("qAs", "S", second), turn("u", "U", subagent), turn("qAo", "B"), turn("qAsSt", "T", second)},
			"task q[A](o)[B], task qAs[S](t)[T], task u[U]",
		},
	} {
		assert.Equal(t, c.want, drawRows(append(turns{turn("q", "A")}, c.later...)), c.name)
	}
}

func TestWhichRepliesAreWholeAndWhichAreCut(t *testing.T) {
	open := logOf(turn("q", "A", segment))
	last := func(t *rollout.Turn) { t.Transition.Action = rollout.TokenChunk{Final: true} }
	for _, c := range []struct {
		name         string
		state        rollout.State
		replies, cut int
	}{
		{"a whole reply", logOf(turn("q", "A")), 1, 0},
		{"two whole replies with nothing between", logOf(turn("q", "A"), turn("qA", "B")), 2, 0},
		{"a cut reply", logOf(turn("q", "A", cut)), 1, 1},
		{"a cut reply is answered", logOf(turn("q", "A", cut), turn("qAo", "B")), 2, 1},
		{"another prompt of the same length follows", logOf(turn("q", "A", cut), turn("qn", "B")), 2, 1},
		{"a segment can still go on", open, 1, 0},
		{"a segment has gone on", open.WithTurn(turn("qA", "B")), 1, 0},
		{"the last segment is cut", open.WithTurn(turn("qA", "B", cut, last)), 1, 1},
		{"a limit comes between segments", settled(open, rollout.Transition{}), 1, 1},
		{"notes come between segments", open.WithTurn(turn("r", "N", fold), turn("qn", "B", unbroken("qA"))), 1, 0},
		{"a limit comes after the last", settled(open.WithTurn(turn("qA", "B")), rollout.Transition{}), 1, 0},
		{"cut notes", logOf(turn("r", "N", fold, cut)), 0, 0},
		{"a cut reply that is not trained", logOf(turn("q", "A", cut, untrained)), 0, 0},
		{"a given reply", logOf(turn("q", "A")).AsGiven().WithTurn(turn("qAo", "B")), 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.replies, c.state.Replies())
			assert.Len(t, c.state.Episode().Numbered(), c.replies)
			assert.Equal(t, c.cut, c.state.CutReplies())
		})
	}
}

func TestRewardsReadAReplyUnbrokenAndRowsDoNot(t *testing.T) {
	rewritten := turn("n", "C", unbroken("qAB"))
	assert.Equal(t, "task qAB[C]", drawRows(turns{rewritten.Unbroken()}))
	assert.Equal(t, "task q[A]", drawRows(turns{turn("q", "A").Unbroken()}))
	assert.Equal(t, "task n[C]", drawRows(turns{rewritten}))
}

func TestWhatARolloutHasSpent(t *testing.T) {
	s := logOf(turn("q", "GIVEN")).AsGiven().WithTurn(
		turn("q", "AB"),
		turn("r", "M", fold), turn("rMs", "N", fold),
		turn("qn", "C", version(1)),
		turn("r", "X", fold, rejected, version(1)),
		turn("r", "Y", fold, subagent, version(2)),
	)
	s.Compactions = 3
	s.FreeSteps = 1
	assert.Equal(t, len("ABMNCXY"), s.Generated())
	assert.Equal(t, 1, s.Folds())
	assert.Equal(t, 5, s.Steps(), "one given turn, two sampled ones, and two compactions that are not free")
}

func TestTheTurnThatTheNextPromptContinues(t *testing.T) {
	reply := turn("q", "A")
	for name, later := range map[string]edit{"a fold": fold, "a subagent": subagent, "an untrained reply": untrained} {
		assert.Same(t, reply, logOf(reply, turn("r", "N", later)).Live(), "after %s", name)
	}
	assert.Nil(t, logOf(reply).Rewritten(nil).Live(), "after a rewrite")
}

func TestARowHasTheIDsOfAllItsTurns(t *testing.T) {
	row := rollout.Regions(logOf(turn("q", "A"), turn("qAo", "B")).Turns())[0]
	assert.Equal(t, "qAoB", decode(row.Tokens().Slice()))
}

func TestATurnKeepsWhatARowNeedsOfItsReply(t *testing.T) {
	c := rollout.Completion{
		Tokens: encode("A"), Logprobs: []float32{-1}, LogprobMode: rollout.LogprobsRaw, Matched: 'A',
		Versions: []rollout.VersionSpan{{Version: "7", End: 1}}, Arrays: rollout.Arrays{{Name: "experts"}},
	}
	for _, exact := range []bool{false, true} {
		c.Exact = exact
		got := rollout.NewTurn(rollout.NewTokens('q'), c)
		assert.Equal(t, c, rollout.Completion{
			Tokens: got.Sampled(), Logprobs: got.Logprobs, LogprobMode: got.LogprobMode, Matched: got.Matched,
			Versions: got.Versions, Arrays: got.Arrays, Exact: got.Exact,
		})
	}
}

func TestWhichSamplingTruncatesTheLogprobsOfARow(t *testing.T) {
	assert.False(t, rollout.DefaultSampling().Truncates())
	for _, p := range []rollout.SamplingParams{{TopP: 0.9}, {TopP: 1, TopK: 1}, {TopP: 1, MinP: 0.1}} {
		assert.True(t, p.Truncates(), "%+v", p)
	}
}
