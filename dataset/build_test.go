package dataset

import (
	"encoding/hex"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// checkRows runs the checks of the writer.
func checkRows(t testing.TB, r Rows) {
	t.Helper()
	w := &Writer{trees: map[rollout.TreeID]bool{}}
	_, err := w.admit(r, new(infoEncoder))
	require.NoError(t, err)
}

func TestRowOfAChain(t *testing.T) {
	rows := build(t, simple("a"))
	checkRows(t, rows)
	require.Len(t, rows.Samples, 2)
	s := rows.Samples[1]
	require.Equal(t, []int32{10, 11, 12, 13, 14, 110, 111, 112, 50, 51, 210, 211, 212, 213}, s.TokenIDs)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 1, 1, 1, 0, 0, 1, 1, 1, 1}, s.SampledMask)
	require.Equal(t, s.SampledMask, s.LossMask)
	require.Equal(t, []float32{0, 0, 0, 0, 0, -.25, -.5, -.75, 0, 0, -.25, -.5, -.75, -1}, s.Logprobs)
	require.Nil(t, s.Advantages)
	require.EqualValues(t, 5, s.PromptLen)
	require.Equal(t, []Span{
		{0, 2, rollout.PieceBase, rollout.TagTask, "", 0},
		{5, 2, rollout.PieceGenerated, rollout.TagTask, "v1", 0},
		{8, 2, rollout.PieceObservation, rollout.TagTask, "", 0},
		{10, 2, rollout.PieceGenerated, rollout.TagTask, "v1", 0},
	}, s.Spans)
	require.Equal(t, 1.0, *s.Reward)
	require.Equal(t, 1.0, *s.RewardOutcome)
	require.Nil(t, s.RewardStep, "there are no step rewards")
	require.Equal(t, rollout.StopAnswered, s.StopReason)
	require.True(t, s.Valid && s.Exact && s.IsLastRow)
	require.Equal(t, &Sampling{Temperature: 1, TopP: 1}, s.Sampling)
	require.JSONEq(t, `[{"role":"user","content":"hello"},{"role":"assistant","content":"x"}]`, string(s.Messages))
	require.Equal(t, json.RawMessage(`{"answer": 42}`), s.Info.Task.Truth)

	require.Len(t, rows.Nodes, 3)
	require.Equal(t, s.TokenIDs, rows.Nodes[2].IDs)
	require.EqualValues(t, 7, rows.Nodes[2].Tokens)
	require.EqualValues(t, 2, rows.Nodes[2].Turns)
	require.Equal(t, "answered", rows.Nodes[2].Status)
	require.Equal(t, StatusExpanded, rows.Nodes[0].Status)
	require.Nil(t, rows.Nodes[0].Reward)
	require.Equal(t, "server-a", rows.Nodes[2].Server)
}

func TestThePrefixHashIsThatOfTheTurn(t *testing.T) {
	g := simple("a")
	rows := build(t, g)
	for i, n := range g.Nodes[1:] {
		k := 0
		for turn := range n.State.Turns() {
			sum := turn.Prefix().Sum()
			require.Equal(t, hex.EncodeToString(sum[:prefixBytes]), rows.Samples[i].Info.Turns[k].Prefix)
			k++
		}
	}
}

func TestSharedTurnIsOwnedOnce(t *testing.T) {
	rows := build(t, branched("a"))
	checkRows(t, rows)
	a, b := rows.Samples[0], rows.Samples[1]
	require.Equal(t, []int8{0, 0, 0, 0, 0, 1, 1, 1, 0, 1, 1}, a.LossMask)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1}, b.LossMask)
	require.Equal(t, a.SampledMask, b.SampledMask)
	require.Equal(t, []float32{0, 0, 0, 0, 0, 0, 0, 0, 0, -.5, -.5}, b.Advantages)
	require.Equal(t, []float32{0, 0, 0, 0, 0, 1, 1, 1, 0, .5, .5}, b.Weights)
	require.Equal(t, []int32{0, 1, 3}, b.Branch)
	require.Equal(t, []int32{50, 300, 301}, rows.Nodes[3].IDs, "an edge has only the tokens after its parent")
	require.EqualValues(t, 2, rows.Nodes[3].Depth)
	require.Equal(t, place{1, 0}, place{b.Info.Turns[0].Node, b.Info.Turns[0].Turn})
	require.Equal(t, place{3, 0}, place{b.Info.Turns[1].Node, b.Info.Turns[1].Turn}, "turns count within their edge")
}

func TestTheWeightZeroMasksOnlyItsTurn(t *testing.T) {
	g := simple("a")
	for i, weights := range [][]float64{{0, 1}, {1, 0}} {
		g.Nodes[i+1].Advantages = []float64{1, 1}
		g.Nodes[i+1].Weights = weights
	}
	rows := build(t, g)
	checkRows(t, rows)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1}, rows.Samples[0].LossMask)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 1, 1, 1, 0, 0, 0, 0, 0, 0}, rows.Samples[1].LossMask)
}

// The first rollout is apart, so it leaves the shared turn to the second.
func TestARolloutThatIsApartDoesNotOwnTheTurnsBeforeIt(t *testing.T) {
	g := branched("a")
	g.Nodes[2].Apart = true
	rows := build(t, g)
	checkRows(t, rows)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1}, rows.Samples[0].LossMask)
	require.Equal(t, []int8{0, 0, 0, 0, 0, 1, 1, 1, 0, 1, 1}, rows.Samples[1].LossMask)
	require.Equal(t, new(1), rows.Samples[0].Info.RewoundTo)
	require.Nil(t, rows.Samples[1].Info.RewoundTo)
}

func TestARowAfterAnInvalidOneOfItsRolloutIsTrained(t *testing.T) {
	g := folded("a")
	edgeOf(g, 1)[0].Exact = false
	rows := build(t, g)
	checkRows(t, rows)
	require.NotContains(t, rows.Samples[0].LossMask, int8(1))
	require.Equal(t, []int8{0, 0, 0, 0, 1, 1}, rows.Samples[1].LossMask)
	require.Equal(t, []int8{0, 0, 0, 1, 1}, rows.Samples[2].LossMask)
}

func TestOnlyValidRowsWithAdvantagesCountAsTrained(t *testing.T) {
	inexact := branched("a")
	edgeOf(inexact, 3)[0].Exact = false
	for want, g := range []Tree{simple("a"), inexact, branched("a")} {
		for _, s := range build(t, g).Samples {
			require.EqualValues(t, want, s.TrainedRollouts)
		}
	}
}

func TestRowsNameTheirAgentsOnlyIfTheTreeHasSeveral(t *testing.T) {
	for second, want := range map[string]string{"white": "", "black": "white"} {
		g := simple("a")
		for i, name := range []string{"white", second} {
			for _, turn := range edgeOf(g, i+1) {
				turn.Conversation = &rollout.Conversation{Name: name}
			}
		}
		require.Equal(t, want, build(t, g).Samples[0].Info.Agent)
	}
}

// The first rollout has failed before its first turn, and so has no row.
func TestTheFirstOutlineOfATreeHasTheColumnsOfItsTask(t *testing.T) {
	played := simple("a")
	early := state().Ended(rollout.StopFailed, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "connection"})
	g := chains("a", early, played.Nodes[1].State, state(done(sampled(rollout.NewTokens(10), 100), 1)))
	g.Task.Row = json.RawMessage(`{"level":7}`)
	g.Text = func([]rollout.TokenID) string { return "x" }
	rows := build(t, g)
	require.Len(t, rows.Samples, 2)
	require.Contains(t, string(rows.Samples[0].Info.Volatile.Outline), `"row":{"level":7}`)
	require.NotContains(t, string(rows.Samples[1].Info.Volatile.Outline), `"row":{`)
}

func TestFoldsAreRows(t *testing.T) {
	rows := build(t, folded("a"))
	checkRows(t, rows)
	require.Len(t, rows.Samples, 3)
	kinds := []Kind{KindTask, KindFold, KindTask}
	for i, s := range rows.Samples {
		require.Equal(t, kinds[i], s.Kind)
		require.EqualValues(t, i, s.Row)
		require.Equal(t, i == 2, s.IsLastRow)
		require.Equal(t, s.SampledMask, s.LossMask, "a fold is trainable")
	}
	f := rows.Samples[1].Info.Turns[0].Fold
	require.Equal(t, &FoldInfo{Accepted: true, Replaced: &[2]int{1, 3}}, f)
	require.Equal(t, rollout.TagFold, rows.Samples[1].Spans[0].Tag)
	require.EqualValues(t, 1, rows.Samples[2].Spans[1].ContextVersion)
	require.JSONEq(t, `[{"role":"user","content":"hello"},{"role":"assistant","content":"x"}]`, string(rows.Samples[0].Messages))
	require.Nil(t, rows.Samples[1].Messages)
	require.JSONEq(t, `[{"role":"user","content":"notes"},{"role":"assistant","content":"y"}]`, string(rows.Samples[2].Messages))
	var joined []int32
	for _, s := range rows.Samples {
		joined = append(joined, s.TokenIDs...)
	}
	require.Equal(t, joined, rows.Nodes[1].IDs)
}

func TestFailedRolloutHasNoReward(t *testing.T) {
	rows := build(t, failedGroup("a"))
	checkRows(t, rows)
	require.Len(t, rows.Samples, 2, "a rollout without a turn has no row")
	s := rows.Samples[1]
	require.False(t, s.Valid)
	require.Equal(t, InvalidFailed, s.Info.Invalid)
	require.Nil(t, s.Reward)
	require.Nil(t, s.Return)
	require.NotContains(t, s.LossMask, int8(1))
	require.Equal(t, "connection", s.Info.Failure.Cause)
	require.Contains(t, s.Info.Volatile.FailureDetail, "10.0.0.1")
	require.Equal(t, "failed:connection", rows.Nodes[2].Status)
	require.Equal(t, "failed:connection", rows.Nodes[3].Status)
	require.Nil(t, rows.Nodes[3].Reward)
}

// A rollout whose context was full, and whose reward broke on it, has both explanations.
func TestRowsOfABrokenReward(t *testing.T) {
	g := simple("a")
	s := &g.Nodes[1].State
	s.Stop, s.Failure = rollout.StopContextFull, &rollout.Failure{Class: rollout.FailureTask, Cause: "context_full", Detail: "9 tokens left"}
	s.Parts = []rollout.Part{{Name: "score", Weight: 1, Failure: &rollout.Failure{Class: rollout.FailureTask, Cause: "reward_raised", Detail: "score.py:3"}}}
	rows := build(t, g)
	checkRows(t, rows)
	info := rows.Samples[0].Info
	require.Equal(t, []RewardInfo{{Name: "score", Weight: 1, Failure: &FailureInfo{rollout.FailureTask, "reward_raised"}}}, info.Rewards)
	require.Equal(t, &VolatileInfo{FailureDetail: "9 tokens left", RewardFailures: map[string]string{"score": "score.py:3"}}, info.Volatile)
}

func TestSharedTurnOfAFailedRolloutIsOwnedByTheNext(t *testing.T) {
	g := branched("a")
	start := g.Nodes[1].State
	g.Nodes[2].State = start.WithTurn(sampled(start.Last().Context, 9)).Ended(rollout.StopFailed, &rollout.Failure{Cause: "x"})
	g.Nodes[2].Advantages = nil
	rows := build(t, g)
	checkRows(t, rows)
	require.NotContains(t, rows.Samples[0].LossMask, int8(1))
	require.Equal(t, rows.Samples[1].SampledMask, rows.Samples[1].LossMask)
}

func TestRowsThatAreNotValid(t *testing.T) {
	prompt := rollout.NewTokens(1, 2, 3)
	for name, c := range map[string]struct {
		change func(g *Tree, turn *rollout.Turn)
		reason string
		kind   Kind
	}{
		"inexact":   {func(_ *Tree, u *rollout.Turn) { u.Exact = false }, InvalidInexact, KindTask},
		"unscored":  {func(_ *Tree, u *rollout.Turn) { u.Logprobs = nil }, InvalidUnscored, KindTask},
		"probe":     {func(g *Tree, _ *rollout.Turn) { g.Nodes[1].Probe = true }, InvalidProbe, KindProbe},
		"cancelled": {func(g *Tree, _ *rollout.Turn) { g.Nodes[1].State = g.Nodes[1].State.Ended(rollout.StopCancelled, nil) }, InvalidFailed, KindTask},
	} {
		t.Run(name, func(t *testing.T) {
			one := sampled(prompt, 4, 5)
			two := sampled(after(one, 6), 7)
			g := chains("a", state(one, two))
			c.change(&g, two)
			g.Nodes[1].State = g.Nodes[1].State.Ended(rollout.StopMaxSteps, nil)
			rows := build(t, g)
			checkRows(t, rows)
			s := rows.Samples[0]
			require.Equal(t, c.reason, s.Info.Invalid)
			require.False(t, s.Valid)
			require.Equal(t, c.kind, s.Kind)
			require.NotContains(t, s.LossMask, int8(1), "the whole row is not valid")
			require.Equal(t, []int8{0, 0, 0, 1, 1, 0, 1}, s.SampledMask)
		})
	}
}

func TestVersionsSplitSpans(t *testing.T) {
	u := done(sampled(rollout.NewTokens(1, 2), 3, 4, 5), 1)
	u.Versions = []rollout.VersionSpan{{Version: "v1", Start: 0, End: 2}, {Version: "v2", Start: 2, End: 2}, {Version: "v3", Start: 2, End: 3}}
	rows := build(t, chains("a", state(u)))
	checkRows(t, rows)
	var got []rollout.PolicyVersion
	for _, s := range rows.Samples[0].Spans {
		got = append(got, s.Version)
	}
	require.Equal(t, []rollout.PolicyVersion{"", "v1", "v3"}, got)
	require.EqualValues(t, 4, rows.Samples[0].Spans[2].Start)
}

func TestDifferentSamplingParametersAreNull(t *testing.T) {
	one := sampled(rollout.NewTokens(1, 2), 3)
	two := done(sampled(one.Context, 4), 1)
	two.Sampling.Temperature, two.LogprobMode = 0.5, rollout.LogprobsProcessed
	rows := build(t, chains("a", state(one, two)))
	checkRows(t, rows)
	s := rows.Samples[0]
	require.Nil(t, s.Sampling)
	require.Equal(t, 0.5, s.Info.Turns[1].Sampling.Temperature)
	require.Equal(t, LogprobsMixed, s.Info.LogprobMode)
	require.Equal(t, rollout.LogprobsProcessed, s.Info.Turns[1].LogprobMode)
}

func TestALogprobSlightlyAboveZeroBecomesZero(t *testing.T) {
	u := done(sampled(rollout.NewTokens(1), 2, 3), 1)
	u.Logprobs = []float32{1e-7, -1}
	rows := build(t, chains("a", state(u)))
	require.Equal(t, []float32{0, 0, -1}, rows.Samples[0].Logprobs)
}

func TestEmptyTurnsAndEmptyRows(t *testing.T) {
	nothing := sampled(rollout.Tokens{})
	none := sampled(rollout.NewTokens(1, 2))
	first := sampled(rollout.Tokens{}, 5, 6)
	first.Context, first.PrefixLen = rollout.NewTokens(5, 6), 0
	for name, turns := range map[string][]*rollout.Turn{
		"no tokens":       {done(nothing, 1)},
		"nothing sampled": {none, done(sampled(after(none, 3), 4), 1)},
		"no prompt":       {first, done(sampled(after(first, 3), 4), 1)},
	} {
		t.Run(name, func(t *testing.T) {
			g := chains("a", state(turns...))
			rows := build(t, g)
			checkRows(t, rows)
			write(t, config(t, t.TempDir()), g)
		})
	}
}

func TestBuildRefusesWhatIsNotATree(t *testing.T) {
	for name, c := range map[string]struct {
		change func(t *Tree)
		says   string
	}{
		"nothing":       {func(t *Tree) { t.Nodes = nil }, "no nodes"},
		"two roots":     {func(t *Tree) { t.Nodes[1].Parent = NoParent }, "node 1 has parent -1"},
		"no root":       {func(t *Tree) { t.Nodes[0].Parent = 3 }, "the root must be first"},
		"orphan":        {func(t *Tree) { t.Nodes[3].Parent = 9 }, "parent 9"},
		"cycle":         {func(t *Tree) { t.Nodes[1].Parent = 2 }, "node 1 has parent 2"},
		"another child": {func(t *Tree) { t.Nodes[3].Parent = 2 }, "does not descend"},
		"turn twice":    {func(t *Tree) { t.Nodes[3].State = t.Nodes[2].State }, "is also turn 0 of node 2"},
		"credit":        {func(t *Tree) { t.Nodes[1].Advantages = []float64{1, 2} }, "2 advantages for 1 turns"},
		"truth":         {func(t *Tree) { t.Task.Truth = json.RawMessage("{") }, "its truth is not JSON"},
		"tools":         {func(t *Tree) { t.Tools = []rollout.ToolSchema{{Parameters: json.RawMessage("{")}} }, "tools: "},
		"logprobs":      {func(t *Tree) { edgeOf(*t, 2)[0].Logprobs = []float32{-1} }, "1 logprobs for 2 sampled"},
		"versions":      {func(t *Tree) { edgeOf(*t, 2)[0].Versions = []rollout.VersionSpan{{Version: "v", Start: 0, End: 1}} }, "do not cover"},
	} {
		t.Run(name, func(t *testing.T) {
			g := branched("a")
			c.change(&g)
			_, err := Build(g)
			require.ErrorContains(t, err, c.says)
			require.ErrorContains(t, err, "group-a")
		})
	}
}

func TestToolCallsHaveTheFormOfChatTemplates(t *testing.T) {
	m := rollout.Assistant("")
	m.ToolCalls = []rollout.ToolCall{{Name: "f", Arguments: json.RawMessage(`{"a": tru`)}, {ID: "c1", Name: "g", Arguments: json.RawMessage(`{"b":1.0}`)}}
	got, err := encodeMessages([]rollout.Message{m})
	require.NoError(t, err)
	require.Equal(t, `[{"role":"assistant","content":"","tool_calls":[`+
		`{"type":"function","function":{"name":"f","arguments":"{\"a\": tru"}},{"id":"c1","type":"function","function":{"name":"g","arguments":{"b":1.0}}}]}]`, string(got))

	// Files of formats 1 and 2 have another form. Readers see the new one.
	const old = `[{"role":"assistant","content":"","tool_calls":[{"name":"f","arguments":"{\"a\": tru"},{"id":"c1","name":"g","arguments":{"b":1.0}}]}]`
	require.Equal(t, string(got), string(rewritten([]byte(old), encodeMessages)))
	require.Equal(t, old, string(rewritten(got, inFormat1)), "the digest has the old form")
}
