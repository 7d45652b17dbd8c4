package agent

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// The expected values of this file follow from "Write into a reply" in docs/reference/folds.md.

// threeReplies answers "ok" until it has got three replies. Its tools keep segments from being steps.
type threeReplies struct{ counting }

func (e threeReplies) Abilities() env.Abilities {
	can := counting{tools: true}.Abilities()
	can.Immutable = true
	return can
}

func (e threeReplies) Step(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	at.State = at.State.(int) + 1
	if at.State == 3 {
		return at, &rollout.Transition{Done: true, Outcome: new(1.0)}, nil
	}
	return at, &rollout.Transition{Observations: []rollout.Message{rollout.User("ok")}}, nil
}

// drawRows writes each training sequence from its first reply on. Sampled ids stand in brackets. "$" is the id that
// ends a message, and "/" is the answer "ok" with all that the template puts around it.
func drawRows(s rollout.State) (rows []string) {
	for _, region := range rollout.Regions(s.Turns()) {
		var row string
		for piece := range region.Pieces() {
			text := drawIDs(piece.IDs)
			if piece.Kind == rollout.PieceGenerated {
				text = "[" + text + "]"
			}
			row += text
		}
		_, row, _ = strings.Cut(row, "assistant\n")
		rows = append(rows, strings.ReplaceAll(row, "\n<|im_start|>user\nok$\n<|im_start|>assistant\n", "/"))
	}
	return rows
}

func drawIDs(ids []rollout.TokenID) string {
	var text []byte
	for _, id := range ids {
		if id == scripted.IMEnd {
			id = '$'
		}
		text = scripted.Bytes{}.AppendBytes(text, []rollout.TokenID{id})
	}
	return string(text)
}

// repliesRead joins the replies as a reward reads them.
func repliesRead(s rollout.State) string {
	var texts []string
	for _, r := range s.Episode().Replies {
		texts = append(texts, r.Content)
	}
	return strings.Join(texts, " ")
}

// writesAfter has what a manager writes, by the number of turns before.
type writesAfter map[int][]contexts.Write

// agent returns one that samples segments of four ids. By default its replies are "abcdef", "xy" and "z".
func (w writesAfter) agent(t *testing.T, model policy.Policy) *Agent {
	m := deciding{Trigger: eachTurn{}, decide: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Unchanged: true, Writes: w[c.Rollout.Len()]}, nil
	}}
	list, err := contexts.Combine(segmentsOf(4), m)
	require.NoError(t, err)
	if model == nil {
		model = scripted.New(undistracted("abcdef", "xy", "z"))
	}
	return newAgent(t, Config{Policy: model, Env: threeReplies{}, Context: list, MaxSteps: 3})
}

func TestWrittenTextIsReadOnceAndNotTrained(t *testing.T) {
	for name, c := range map[string]struct {
		writes writesAfter
		rows   []string
		read   string
	}{
		"nothing":               {nil, []string{"[abcd][ef$]/[xy$]/[z$]"}, "abcdef xy z"},
		"into an open reply":    {writesAfter{1: {{Text: "W"}}}, []string{"[abcd]W[ef$]/[xy$]/[z$]"}, "abcdWef xy z"},
		"before the next reply": {writesAfter{2: {{Text: "W"}}}, []string{"[abcd][ef$]/W[xy$]/[z$]"}, "abcdef Wxy z"},
		"before two replies":    {writesAfter{2: {{Text: "V"}}, 3: {{Text: "W"}}}, []string{"[abcd][ef$]/V[xy$]/W[z$]"}, "abcdef Vxy Wz"},
		"two texts each time": {
			writesAfter{1: {{Text: "T"}, {Text: "U"}}, 2: {{Text: "V"}, {Text: "W"}}},
			[]string{"[abcd]TU[ef$]/VW[xy$]/[z$]"}, "abcdTUef VWxy z",
		},
		"in place of the end": {
			writesAfter{1: {{Text: "W", InsteadOf: "c"}}}, []string{"[abcd]", "abW[ef$]/[xy$]/[z$]"}, "abWef xy z",
		},
		"only a cut": {
			writesAfter{1: {{InsteadOf: "c"}}}, []string{"[abcd]", "ab[ef$]/[xy$]/[z$]"}, "abef xy z",
		},
		"two cuts": {
			writesAfter{1: {{Text: "V", InsteadOf: "d"}, {Text: "W", InsteadOf: "b"}}}, []string{"[abcd]", "aW[ef$]/[xy$]/[z$]"}, "aWef xy z",
		},
		"in place of written text": {
			writesAfter{1: {{Text: "VV"}, {Text: "W", InsteadOf: "V"}}}, []string{"[abcd]VW[ef$]/[xy$]/[z$]"}, "abcdVWef xy z",
		},
		"the text of the stop id": {
			writesAfter{1: {{Text: "<|im_end|>"}}}, []string{"[abcd]<|im_end|>[ef$]/[xy$]/[z$]"}, "abcd<|im_end|>ef xy z",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := playTask(t, c.writes.agent(t, nil))
			assert.Equal(t, c.rows, drawRows(s))
			assert.Equal(t, c.read, repliesRead(s))
			assert.Equal(t, 3, s.Steps(), "writing costs no step")
			assert.Equal(t, 1.0, reward(t, s))
		})
	}
}

func TestWrittenTextStaysInAReplyOfThreeSegments(t *testing.T) {
	a := writesAfter{1: {{Text: "W"}}}.agent(t, scripted.New(undistracted("abcdefghij", "xy", "z")))
	s := startAndAdvance(t, a, 2)
	assert.Equal(t, "abcdWefgh", repliesRead(s))
	s = advance(t, a, s, 3)
	assert.Equal(t, []string{"[abcd]W[efgh][ij$]/[xy$]/[z$]"}, drawRows(s))
	assert.Equal(t, "abcdWefghij xy z", repliesRead(s))
}

func causeOf(err error) string {
	var caused interface{ Cause() string }
	if errors.As(err, &caused) {
		return caused.Cause()
	}
	return ""
}

func TestACutOutsideTheSampledReplyFailsTheRollout(t *testing.T) {
	for _, text := range []string{"missing", "So"} {
		a := writesAfter{1: {{Text: "W", InsteadOf: text}}}.agent(t, nil)
		_, err := a.Play(t.Context(), Expansion{Task: rollout.Task{Prefill: "So "}})
		assert.Equal(t, "given_text", causeOf(err), text)
	}
}

func TestACutInsideAnIDKeepsTheTextBeforeIt(t *testing.T) {
	a := newAgent(t, Config{Policy: newWriter("")})
	kept, rest, found := a.cutAtLast(scripted.Encode("a~b"), "<b") // the ids read "a><b"
	assert.True(t, found)
	assert.Equal(t, 1, kept)
	assert.Equal(t, ">", rest)
}

func TestTextThatTheModelNeverReadsJoinsNoRollout(t *testing.T) {
	model := newWriter("abcdefgh")
	model.window = 5
	s := playTask(t, writesAfter{1: {{Text: "W"}}}.agent(t, model))
	assert.Equal(t, rollout.StopContextFull, s.Reason())
	assert.Equal(t, []string{"[abcd]"}, drawRows(s))
	assert.Equal(t, "abcd", repliesRead(s))
}

func TestNothingIsWrittenIntoGivenTurns(t *testing.T) {
	solved := &rollout.Solved{Turns: 2, Messages: []rollout.Message{
		rollout.Assistant("a"), rollout.User("ok"), rollout.Assistant("b"), rollout.User("ok"), rollout.Assistant("c"),
	}}
	m := once{contexts.Base{Trigger: eachTurn{}}, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed, Writes: []contexts.Write{{Text: "W"}}}, nil
	}}
	start, _, err := newAgent(t, Config{Policy: scripted.New(nil), Env: threeReplies{}, Context: m}).Follow(t.Context(), rollout.Task{Solved: solved}, "given")
	require.NoError(t, err)
	assert.Equal(t, "a b", repliesRead(start))
	assert.True(t, start.Given[1].Exact)
}

func TestAHintIsReadOnceAndNotTrained(t *testing.T) {
	tip := []rollout.Message{rollout.User("tip")}
	const said = "\n<|im_start|>user\nok$\n<|im_start|>user\ntip$\n<|im_start|>assistant\n"
	for name, c := range map[string]struct {
		// after counts the segments before the hint.
		after     int
		hint      rollout.Hint
		row, read string
	}{
		"at the start":        {0, rollout.Hint{Begin: "H"}, "H[abcd][ef$]/[xy$]/[z$]", "Habcdef xy z"},
		"inside a reply":      {1, rollout.Hint{Begin: "H"}, "[abcd]H[ef$]/[xy$]/[z$]", "abcdHef xy z"},
		"between two replies": {2, rollout.Hint{Begin: "H"}, "[abcd][ef$]/H[xy$]/[z$]", "abcdef Hxy z"},
		"a message":           {2, rollout.Hint{Say: tip}, "[abcd][ef$]" + said + "[xy$]/[z$]", "abcdef xy z"},
		"both":                {2, rollout.Hint{Begin: "H", Say: tip}, "[abcd][ef$]" + said + "H[xy$]/[z$]", "abcdef Hxy z"},
	} {
		t.Run(name, func(t *testing.T) {
			a := writesAfter{}.agent(t, nil)
			path, err := a.Play(t.Context(), Expansion{From: new(startAndAdvance(t, a, c.after)), Hint: &c.hint})
			require.NoError(t, err)
			assert.Equal(t, []string{c.row}, drawRows(path[0].State))
			assert.Equal(t, c.read, repliesRead(path[0].State))
		})
	}
}

func TestAHintFollowsTheChunksThatTheEnvironmentHasGot(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(undistracted("abcdef")), Env: counting{}, Context: segmentsOf(4)})
	s := startAndAdvance(t, a, 1)
	require.NoError(t, a.giveHint(&s, &rollout.Hint{Begin: "H"}))
	s = advance(t, a, s, 1)
	assert.Equal(t, []string{"[abcd]H[ef$]"}, drawRows(s))
	assert.Equal(t, "abcdHef", repliesRead(s))
}

func TestGivenTextOpensTheReasoningOnce(t *testing.T) {
	const text = "<think>\nFirst"
	for _, header := range []string{"<think>\n", "<think>\n</think>"} {
		want := map[string]string{"<think>\n": text, "<think>\n</think>": header + text}[header]
		for name, e := range map[string]Expansion{"a hint": {Hint: &rollout.Hint{Begin: text}}, "a prefill": {Task: rollout.Task{Prefill: text}}} {
			path, err := newAgent(t, Config{Policy: withTemplate(t, chatml(header), "x"), Env: counting{}}).Play(t.Context(), e)
			require.NoError(t, err)
			assert.Equal(t, []string{want + "[x$]"}, drawRows(path[0].State), "%s after %q", name, header)
		}
	}
}

func TestAHintThatTheTemplateRefusesIsNoFaultOfTheModel(t *testing.T) {
	template := "{% if messages[-1].role == 'system' %}{{ raise_exception('no') }}{% endif %}" + chatml("")
	a := newAgent(t, Config{Policy: withTemplate(t, template, "x"), Env: counting{}})
	_, err := a.Play(t.Context(), Expansion{Hint: &rollout.Hint{Say: []rollout.Message{rollout.System("tip")}}})
	assert.Equal(t, "given_text", causeOf(err))
}

// lacking is a policy with changed abilities.
type lacking struct {
	policy.Policy
	change func(*policy.Abilities)
}

func (p lacking) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	p.change(&can)
	return can
}

func TestAPolicyWithoutTokenIDsIsGivenNoText(t *testing.T) {
	for name, change := range map[string]func(*policy.Abilities){
		"inexact ids":  func(can *policy.Abilities) { can.ExactTokens = false },
		"no tokenizer": func(can *policy.Abilities) { can.Encode = nil },
	} {
		a := newAgent(t, Config{Policy: lacking{scripted.New(scripted.Say("x")), change}})
		_, err := a.Play(t.Context(), Expansion{Hint: &rollout.Hint{Begin: "H"}})
		assert.Equal(t, "given_text", causeOf(err), name)
		_, err = a.Play(t.Context(), Expansion{Task: rollout.Task{Prefill: "So"}})
		assert.ErrorIs(t, err, policy.ErrInexact, name)
		_, _, err = a.Follow(t.Context(), rollout.Task{Solved: &rollout.Solved{Messages: []rollout.Message{rollout.Assistant("a")}}}, "given")
		assert.ErrorContains(t, err, policy.ErrInexact.Error(), name)
	}
}

func TestAManagerThatClosesTheReasoningInItsPlaceIsRead(t *testing.T) {
	closes := deciding{decide: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Messages, OpenIDs: scripted.Encode("</think>")}, nil
	}}
	const reasoning = "<think>a long thought"
	c := Config{Policy: scripted.New(undistracted(reasoning + "4")), Env: counting{tools: true}}
	s := playDeciding(t, c, rollout.Task{}, segmentsOf(len(scripted.Encode(reasoning))), closes)
	assert.Equal(t, "4", repliesRead(s))
}

func TestWhereAReplyEndsInTheTextOfAManager(t *testing.T) {
	const end = "0123456789abcdefghijklmnopqrstuv" // keptEndBytes
	for _, c := range []struct {
		text, reply string
		want        int
	}{
		{"ab Wait", "ab", 2},
		{"b Wait", "ab", -1},
		{end + " Wait", "dropped " + end, 32},
		{"notes " + end + " Wait", "dropped " + end, -1},
	} {
		assert.Equal(t, c.want, endOfReply(c.text, c.reply), c.text)
	}
}

// This tokenizer puts a blank before a text that stands alone, as SentencePiece does. "ab" is one id.
func TestATextAfterAnotherGetsNoBlank(t *testing.T) {
	a := &Agent{can: policy.Abilities{Encode: func(text string) []rollout.TokenID {
		return scripted.Encode(" " + strings.ReplaceAll(text, "ab", "+"))
	}}}
	assert.Equal(t, "y", drawIDs(a.encodeAfter("x", "y")))
	assert.Empty(t, a.encodeAfter("x", ""))
	assert.Equal(t, " b", drawIDs(a.encodeAfter("a", "b")), "no id may reach back into the earlier text")
}
