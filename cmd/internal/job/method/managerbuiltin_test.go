package method

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/python"
	"focus/policy/scripted"
	"focus/rollout"
)

// buildSummarize stands in for the job's registry. Its request ends with a question mark, so the model writes notes.
func buildSummarize(section string) (contexts.Manager, error) {
	var keys struct {
		InPlace    bool `json:"in_place"`
		Guided     bool
		KeepTurns  int      `json:"keep_turns"`
		MaxFolds   int      `json:"max_folds"`
		Structured bool     `json:"structured_summary"`
		PenaltyCap *float64 `json:"penalty_cap"`
		Trigger    struct {
			Kind  string
			Every int
		}
	}
	if err := json.Unmarshal([]byte(section), &keys); err != nil {
		return nil, err
	}
	c := contexts.SummarizeConfig{
		InPlace: keys.InPlace, Guided: keys.Guided, KeepTurns: keys.KeepTurns, MaxFolds: keys.MaxFolds, StructuredSummary: keys.Structured,
		Instruction: "Notes?", TranscriptTemplate: "{transcript} Notes?", IncludeFoldedGuidance: new(false), MaxReplyTokens: 64,
		PenaltyCap: keys.PenaltyCap,
	}
	switch keys.Trigger.Kind {
	case "turns":
		c.Trigger = contexts.Turns{Every: keys.Trigger.Every}
	case "state_counter":
		c.Trigger = contexts.StateCounter{}
	}
	return contexts.NewSummarize(c)
}

// recordOf returns all that a rollout has recorded about its turns and its rewrites.
func recordOf(s rollout.State) (lines []string) {
	for t := range s.Turns() {
		lines = append(lines, fmt.Sprint(t.Tag, t.ContextVersion, t.Accepted, t.Replaced, t.Issue, t.Penalty, t.InPlace, t.Sampling, t.PrefixLen, t.Context.Sum()))
	}
	for _, r := range s.Rewrites.All() {
		lines = append(lines, fmt.Sprint(r))
	}
	for _, m := range s.Messages.All() {
		lines = append(lines, fmt.Sprint(m.Summary, m.Content, m.Sampled))
	}
	return append(lines, fmt.Sprint(s.Reason(), s.Failure, s.Truncated, s.Steps(), s.Env))
}

// The built-in manager alone is the oracle.
func TestASubclassThatPassesTheResultOnPlaysAsSummarize(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const everySecond = `"trigger": {"kind": "turns", "every": 2}`
	for name, c := range map[string]struct {
		arguments, keys string
		reading
	}{
		"plain":                  {"trigger=Turns(2)", everySecond, reading{}},
		"in place":               {"trigger=Turns(2), in_place=True, keep_turns=1", everySecond + `, "in_place": true, "keep_turns": 1`, reading{}},
		"guided":                 {"trigger=Turns(2), guided=True", everySecond + `, "guided": true`, reading{}},
		"half a character":       {"trigger=Turns(2)", everySecond, reading{notes: "caf\xc3"}},
		"unusable notes":         {"trigger=Turns(2)", everySecond, reading{notes: " "}},
		"discarded notes":        {"trigger=Turns(2)", everySecond, reading{notes: " ", MaxFoldFailures: 3}},
		"malformed notes":        {"trigger=Turns(2), structured_summary=True", everySecond + `, "structured_summary": true`, reading{}},
		"the last step":          {"trigger=Turns(2)", everySecond, reading{MaxSteps: 3, FinalAnswer: new(false)}},
		"few tokens":             {"trigger=Turns(2)", everySecond, reading{MaxRolloutTokens: 200}},
		"the default trigger":    {"", `"keep_turns": 0`, reading{window: 700}},
		"a counter after a fold": {"trigger=StateCounter(), max_folds=1", `"trigger": {"kind": "state_counter"}, "max_folds": 1`, reading{round: 1}},
	} {
		bare, err := buildSummarize("{" + c.keys + "}")
		require.NoError(t, err)
		want := c.play(t, bare)
		if name != "the last step" && name != "few tokens" {
			require.NotEmpty(t, foldsOf(want), name)
		}
		m := b.load(t, `
class A(Summarize):
    async def compact(self, c):
        note("called")
        return await super().compact(c)
context = A(`+c.arguments+")")
		if c.round == 0 { // the environment of that helper has no counter
			require.NoError(t, rehearseManager(t, m), name)
		}
		c.log = newDecisionLog(t)
		assert.Equal(t, recordOf(want), recordOf(c.play(t, m)), name)
		require.NotEmpty(t, b.noted(t))
		assert.Equal(t, recordOf(want), recordOf(c.play(t, m)), "%s, from the log", name)
		assert.Empty(t, b.noted(t), name)
	}
	assert.Empty(t, b.notices.String())
}

func TestASubclassKeepsTheRulesOfItsBaseAndItsJob(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	extend := func(base contexts.Manager, ofJob contexts.Trigger, class string) contexts.Manager {
		c := ManagerConfig{Build: func(string) (contexts.Manager, error) { return base, nil }}
		b.files++
		c.Path = filepath.Join(b.dir, fmt.Sprintf("m%d.py", b.files))
		require.NoError(t, os.WriteFile(c.Path, []byte(managerPrelude+"\n"+class), 0o600))
		m, err := b.job.NewManager(t.Context(), c, ofJob)
		require.NoError(t, err)
		return m
	}
	base, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 1}})
	require.NoError(t, err)
	const class = "class A(Summarize):\n    max_tokens = 90\n"
	triggerOf := func(m contexts.Manager) contexts.Trigger { return m.(*manager).Trigger }

	assert.Equal(t, contexts.Turns{Every: 5}, triggerOf(extend(base, contexts.Turns{Every: 5}, class)))
	assert.Nil(t, triggerOf(extend(base, nil, class+"class T(Trigger):\n    fires = lambda *_: False\ncontext = A(trigger=T())")))
	assert.True(t, contexts.Members(extend(contexts.WithoutStep(base), nil, class))[0].NoStep)

	members := contexts.Members(extend(contexts.AppendOnly{}, nil, "class A(AppendOnly):\n    max_tokens = 90"))
	require.Len(t, members, 2)
	assert.Equal(t, contexts.AppendOnly{}, members[0].Manager)
	own := members[1].Manager.(*manager)
	assert.Nil(t, own.Abilities().Options)
	assert.Nil(t, own.Abilities().MaxNotesTokens)
}

func foldsOf(s rollout.State) []*rollout.Turn {
	return slices.DeleteFunc(slices.Collect(s.Turns()), func(t *rollout.Turn) bool { return t.Tag != rollout.TagFold })
}

func TestEachReplyOfAHeldManagerIsTrainedOnce(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const source = `
inner = Summarize()
trigger = Turns(3)
async def compact(c):
    `
	for name, c := range map[string]struct {
		code, notes, lastRow string
		replies              int
	}{
		"an own result":    {`return c.seed + [user("Mine: " + (await inner.compact(c)).turns[-1].strip())]`, "", "SEED Mine: NOTES done", 1},
		"a longer result":  {`return (await inner.compact(c)).messages + c.last_turns(1)`, "", "SEED NOTES c page-c done", 1},
		"a dropped result": {`await inner.compact(c)`, "", "", 1},
		"with questions":   {"await c.ask([user('A?')]); result = await inner.compact(c); await c.ask([user('B?')]); return result", "", "SEED NOTES done", 3},
		"together":         {"return (await asyncio.gather(c.ask([user('A?')]), inner.compact(c), inner.compact(c)))[1]", "", "SEED NOTES done", 3},
		"retry, then drop": {`for _ in range(3):
        try: return await inner.compact(c)
        except IncompleteCompactionError as error: assert len(error.turns) == 1 and error.reasons
    return c.seed`, " ", "SEED done", 3},
	} {
		m, err := b.tryLoad(t, source+c.code, ManagerConfig{Name: "compact"})
		require.NoError(t, err, name)
		s := reading{notes: c.notes, replies: []string{readPage("a"), readPage("b"), readPage("c"), "done"}}.play(t, m)
		assert.True(t, strings.HasSuffix(briefRows(s), c.lastRow), "%s: %s", name, briefRows(s))
		seeds := map[int64]bool{}
		for _, turn := range foldsOf(s) {
			seeds[turn.Sampling.Seed] = true
		}
		assert.Len(t, foldsOf(s), c.replies, name)
		assert.Len(t, seeds, c.replies, name)
	}
}

func TestAHeldManagerKeepsTheRolloutsLimitOfTokens(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
trigger = Turns(1)
async def compact(c):
    await c.ask([user("A?")], max_tokens=60)
    for _ in range(20):
        result = await Summarize().compact(c)
    return result`)
	s := reading{notes: strings.Repeat("n", 50), MaxRolloutTokens: 400}.play(t, m)
	assert.Greater(t, len(foldsOf(s)), 2)
	assert.LessOrEqual(t, s.Generated(), 400)
}

func TestRetriesOfABuiltInManagerShareItsPenaltyCap(t *testing.T) {
	m := newManagerBench(t, python.Config{}).load(t, `
class A(Summarize):
    async def compact(self, c):
        for _ in range(3):
            try: return await super().compact(c)
            except IncompleteCompactionError: pass
        return c.seed
context = A(trigger=Turns(3), structured_summary=True, penalty_cap=0.25)`)
	assert.IsType(t, contexts.SummarizeConfig{}, m.Abilities().Options)
	turns := foldsOf(reading{}.play(t, m))
	require.Len(t, turns, 6)
	var sum float64
	for _, turn := range turns {
		sum += turn.Penalty
	}
	assert.InDelta(t, -0.25, sum, 1e-9)
}

func TestABuiltInManagerFoldsTheEditedMessages(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for _, keys := range []string{"keep_turns=1", "keep_turns=1, in_place=True", "guided=True"} {
		s := reading{}.play(t, b.load(t, `
class A(Summarize):
    async def compact(self, c):
        for message in c.messages:
            message["content"] = message["content"].replace("page-", "leaf-")
        return await super().compact(c)
context = A(trigger=Turns(3), `+keys+")"))
		rows := rowTexts(s)
		require.Len(t, rows, 3, keys)
		assert.Contains(t, rows[1], "leaf-a", keys)
		assert.Contains(t, rows[2], "leaf-c", keys)
		assert.NotContains(t, rows[1]+rows[2], "page-", keys)
		notes := slices.DeleteFunc(s.Messages.AppendTo(nil), func(m rollout.Message) bool { return !m.Summary })
		assert.Len(t, notes, 1, "%s: other managers must know the notes, and take nothing else for notes", keys)
	}
}

func TestASubclassOfSummarizeHasTheOtherHooks(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for source, folds := range map[string]int{
		"def should_compact(self, rs, prompt): return rs.turn == 1":                                            1,
		"def should_compact(self, rs, prompt): return super().should_compact(rs, prompt)":                      0,
		"max_tokens = 90\nclass T(Trigger):\n    fires = lambda *_: True\ncontext = A(trigger=T() | Turns(9))": 3,
	} {
		s := reading{}.play(t, b.load(t, "\nclass A(Summarize):\n    "+source))
		assert.Len(t, foldsOf(s), folds, source)
	}
}

func TestTheWorkspaceHasWhatABuiltInFoldHasStored(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
class A(Summarize):
    async def compact(self, c):
        await c.workspace.write("before", "1")
        result = await super().compact(c)
        note(await c.workspace.names())
        return result
context = A(trigger=Turns(1), max_folds=1)`)
	// The fold's last request has no question mark, so the model takes its next reply for the notes.
	r := reading{notes: oddCall("store", `{"name":"its","text":"2"}`), replies: []string{readPage("a"), "NOTES", oddCall("recall", `{"name":"its"}`), "done"}}
	assert.Regexp(t, `</tool_call> 2 done$`, briefRows(r.play(t, newWorkspace(t), m)))
	assert.Contains(t, b.noted(t), "['before', 'its']")

	m = b.load(t, "\nclass A(Summarize):\n    max_tokens = 900\ncontext = A(trigger=Turns(1), max_folds=1)")
	assert.Regexp(t, `</tool_call> 2 done$`, briefRows(r.play(t, newWorkspace(t), m)), "the user's code has not used the workspace")
}

func TestAManagerCanSetOnlyDefaults(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	r := reading{MaxSteps: 2}
	got := r.play(t, b.load(t, "\nclass A(ContextManager):\n    max_tokens = 80\n    final_answer = False"))
	assert.NotEqual(t, recordOf(r.play(t)), recordOf(got))
	r.MaxTokens, r.FinalAnswer = 80, new(false)
	assert.Equal(t, recordOf(r.play(t)), recordOf(got))
}

func TestCheckPolicyIsCalledOnceAndCanRefuse(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
class A(ContextManager):
    def check_policy(self, policy):
        "A docstring does not make it a tool."
        note(policy.context_length, policy.exact_tokens)
        if policy.context_length < 1000:
            raise ValueError("too short")
        return policy.context_length < 9000 and None`)
	r := reading{window: 4000}
	r.play(t, m)
	assert.Equal(t, recordOf(r.play(t)), recordOf(r.play(t, m)))
	assert.Equal(t, "4000 True", b.noted(t))
	for window, want := range map[int]string{999: "too short", 9000: "raise an error to refuse"} {
		err := m.Abilities().CheckPolicy(scripted.NewWindow(scripted.Say("x"), window))
		assert.ErrorContains(t, err, want)
	}
}
