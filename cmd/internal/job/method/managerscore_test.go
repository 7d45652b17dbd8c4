package method

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env"
	"focus/env/python"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
	"focus/policy/tinylm"
	"focus/rollout"
)

// newScoringBench returns a bench whose job has a policy that can score.
func newScoringBench(t testing.TB) *managerBench {
	b := newManagerBench(t, python.Config{})
	b.job.Policy = scripted.New(nil)
	return b
}

func TestScoresOfAManagerEqualThoseOfGoAndOfSampling(t *testing.T) {
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	defer func() { _ = model.Close() }()
	b := newScoringBench(t)
	b.job.Policy = model
	m := b.load(t, `
from focus_rollouts.scoring import score
async def compact(c):
    if c.turn == 1:
        got = await asyncio.gather(c.score(c.seed, c.messages[1], top=3), score([user("3 + 4?")], "7", begin="It is ", tools=False))
        note(json.dumps([{"ids": s.ids, "logprobs": s.logprobs, "top_ids": [i for top in s.top for i in top], "version": s.version} for s in got]))`)
	talk, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "talk", Nudge: "Go on.",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("Say something.")}, nil
		},
	})
	require.NoError(t, err)
	a, err := agent.New(agent.Config{Policy: model, Env: talk, Context: m, MaxSteps: 2, MaxTokens: 40})
	require.NoError(t, err)
	path, err := a.Play(t.Context(), agent.Expansion{Task: pagesTask})
	require.NoError(t, err)
	var inPython []rollout.ScoreResult
	require.NoError(t, json.Unmarshal([]byte(b.noted(t)), &inPython))

	s := path[0].State
	first := slices.Collect(s.Turns())[:1]
	assert.Equal(t, first[0].Sampled(), inPython[0].IDs)
	assert.InDeltaSlice(t, first[0].Logprobs, inPython[0].Logprobs, 1e-4)
	inGo, err := a.Score(t.Context(), s.Task,
		rollout.ScoreRequest{Messages: s.Seed, Turns: first, Top: 3},
		rollout.ScoreRequest{Messages: []rollout.Message{rollout.User("3 + 4?")}, Begin: "It is ", Text: "7", NoTools: true})
	require.NoError(t, err)
	inGo[0].TopLogprobs = nil
	inGo[1].TopIDs = []rollout.TokenID{}
	assert.Equal(t, inGo, inPython)
}

func TestScoreWorksWhereverAskDoes(t *testing.T) {
	b := newScoringBench(t)
	m := b.load(t, `
async def ids(score, messages, reply):
    return bytes(i for i in (await score(messages, reply)).ids if i < 256).decode()
class M(ContextManager):
    async def initialize(self, rs, agent):
        note(await ids(agent.score, rs.seed, "at the start"))
    async def pin(self, c):
        "Pins."
        note(await ids(c.score, c.messages[:-1], c.messages[-1]))
    async def compact(self, c):
        if c.turn == 1:
            note(await ids(c.score, c.seed, c.messages[2]))`)
	reading{replies: []string{readPage("a"), oddCall("pin", "{}"), "done"}}.play(t, m)
	assert.Equal(t, `at the start; {"name":"read","arguments":{"page":"a"}}; {"name":"pin","arguments":{}}`, b.noted(t))
}

// The seeds of questions follow their order, so a score must not let one question overtake another.
func TestAScoreChangesNoRow(t *testing.T) {
	b := newScoringBench(t)
	const source = `
async def own(c, x: str):
    "Scores."
    %s
    return x
async def first(c):
    %[1]s
    return await c.ask([user("[own:a own:b]")], tools=[own, True])
async def compact(c):
    if c.turn == 1:
        await asyncio.gather(first(c), c.ask([user("[add:c add:d]")], tools=True), c.ask([user("[?]")]))`
	var played [2][]string
	for i, line := range []string{"pass", `note((await c.score(c.messages, "7")).logprobs)`} {
		s := (&counting{plan: "[add:x add:y]"}).play(t, b.load(t, fmt.Sprintf(source, line)))
		for turn := range s.Turns() {
			played[i] = append(played[i], fmt.Sprint(turn.Sampling.Seed, turn.Context.Slice()))
		}
	}
	assert.Equal(t, "[-1.0]; [-1.0]; [-1.0]", b.noted(t))
	assert.Equal(t, played[0], played[1])
}

func TestTheScoresOfAManagerComeFromTheLog(t *testing.T) {
	b := newScoringBench(t)
	m := b.load(t, `
async def compact(c):
    if c.turn == 1:
        note("called")
        return c.seed + [user((await c.score(c.messages, "12")).logprobs)]`)
	r := reading{log: newDecisionLog(t)}
	for _, want := range []string{"called", ""} {
		assert.Contains(t, briefRows(r.play(t, m)), "[-0.25, -0.375]")
		assert.Equal(t, want, b.noted(t))
	}
}

func TestAManagerCatchesAScoreThatIsTooLong(t *testing.T) {
	b := newScoringBench(t)
	reading{window: 2000, replies: []string{"done"}}.play(t, b.load(t, `
from focus_rollouts.scoring import TooLongError
async def compact(c):
    long, short = await asyncio.gather(c.score(c.seed, "x" * 2000), c.score(c.seed, "7"), return_exceptions=True)
    note(isinstance(long, TooLongError), short.logprobs)`))
	assert.Equal(t, "True [-1.0]", b.noted(t))
}

func TestBadCallsOfScoreNameTheirLine(t *testing.T) {
	b := newScoringBench(t)
	for arguments, want := range map[string]string{
		`None, c.messages[2]`:   "must pass messages",
		`c.seed, c.messages[3]`: "must be a text, or an unchanged reply",
		`c.seed + [{"role": "assistant", "content": "a"}], "7"`:                 "the last message is a reply",
		`c.seed + [{"role": "assistant", "ids": [1]}], "7"`:                     "has `ids`",
		`c.seed + [{"role": "assistant", "content": "a"}] * 2 + [user(1)], "7"`: "roles must alternate",
	} {
		_, err := reading{}.try(t, b.load(t, `
async def compact(c):
    if c.turn == 1:
        await asyncio.gather(c.score(c.seed, "7"),
            c.score(`+arguments+`))`))
		require.Error(t, err, arguments)
		assert.Regexp(t, `m\d+\.py:5: .*`+want, err.Error())
	}
}

// withoutScores cannot score.
type withoutScores struct{ policy.Policy }

func (p withoutScores) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Score = nil
	return can
}

func TestTheRehearsalOfAManagerMakesUpItsScores(t *testing.T) {
	b := newScoringBench(t)
	m := b.load(t, `
async def compact(c):
    if c.turn:
        note(*(await c.score(c.seed, c.messages[2])).logprobs)
    while c.turn == 2:
        await c.score(c.seed, "7")`)
	a := reading{}.newAgent(t, m)
	s, err := a.Start(t.Context(), pagesTask, "0")
	require.NoError(t, err)
	require.NoError(t, m.Abilities().Rehearse(t.Context(), s, a))
	assert.Equal(t, 8, strings.Count(b.noted(t), "-1.0"))

	b.job.Policy = withoutScores{b.job.Policy}
	err = m.Abilities().Rehearse(t.Context(), s, a)
	assert.Regexp(t, `m1\.py:4: score: the policy cannot score`, err)
	assert.Equal(t, blame.Job, blame.Of(err))
}
