package jobs

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/env"
	"focus/env/envtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// countingJob is a job in a replayed environment. Its model notes the word after the highest one that it sees, up to word7.
type countingJob struct {
	*testing.T
	tasks string
	asked atomic.Int64
	// failures is how many requests for notes still fail.
	failures atomic.Int64
	// lazy lets some rollouts give up at once.
	lazy bool
}

func newCountingJob(t *testing.T) *countingJob {
	return &countingJob{T: t, tasks: textFile(t, "tasks.jsonl", `{"id": "t", "prompt": "Go."}`+"\n")}
}

var countedWord = regexp.MustCompile(`word(\d)`)

func (c *countingJob) reply(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
	c.asked.Add(1)
	const opening = "<|im_start|>assistant\n"
	text := call.Text()
	end := strings.LastIndex(text, opening) + len(opening)
	highest := 0
	for _, word := range countedWord.FindAllStringSubmatch(text[:end], -1) {
		highest = max(highest, int(word[1][0]-'0'))
	}
	reply := noteCall(fmt.Sprint("word", highest+1))
	switch notes := strings.Contains(text, "NOTES"); {
	case notes && c.failures.Add(-1) >= 0:
		return nil, &policy.Error{Kind: policy.KindServer}
	case notes:
		reply = fmt.Sprint("I am at word", highest)
	case highest == 7, c.lazy && highest == 0 && call.Sampling.Seed%2 == 0:
		reply = "done"
	}
	return append(scripted.Encode(reply[len(text)-end:]), scripted.IMEnd), nil
}

func (c *countingJob) registry() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "lists", "lists of words", func(none) (env.Env, error) { return &envtest.Replayed{}, nil })
	cmd.RegisterPolicy(r, "scripted", "a script", func(none) (policy.Policy, error) { return scripted.New(c.reply), nil })
	return r
}

func (c *countingJob) run(set ...string) (out string) {
	text := fmt.Sprintf("{tasks: {path: %s}, env: lists, policy: scripted, agent: {max_steps: 20}, search: {kind: group, size: 2}}", c.tasks)
	plan, err := job.Parse(c.registry(), "job", []byte(text), set)
	require.NoError(c, err)
	out = newDir(c.T)
	sum, err := plan.Run(c.Context(), job.Options{Out: out})
	require.NoError(c, err)
	require.True(c, sum.Verified.OK(), sum.Verified.Problems)
	require.Zero(c, sum.Starts.Skipped, plan.Warnings.Texts())
	return out
}

// requireReplayed plays a rollout of a run again without the model.
func (c *countingJob) requireReplayed(dir string, row *dataset.Sample) {
	plan, err := job.PlanReplay(c.registry(), dir)
	require.NoError(c, err)
	live, err := plan.Open(c.Context())
	require.NoError(c, err)
	defer func() { require.NoError(c, live.Close()) }()
	before := c.asked.Load()
	end, err := live.Replay(c.Context(), row)
	require.NoError(c, err)
	require.Len(c, end.Given, int(row.GivenTurns))
	require.Equal(c, row.TokenIDs, end.Last().Context.Slice())
	require.Equal(c, before, c.asked.Load())
}

const notesEverySecondTurn = "{kind: summarize, instruction: NOTES, trigger: {kind: turns, every: 2}}"

func TestStartsFromAFoldedRun(t *testing.T) {
	slowtest.Mark(t)
	whole := samplesIn(t, newCountingJob(t).run())[0].Messages
	for name, manager := range map[string]string{
		"a summary": notesEverySecondTurn,
		"a window":  "{kind: keep_recent, keep: 2, trigger: {kind: turns, every: 2}}",
		"a list": `[{kind: segments, tokens: 30}, {kind: mask_observations, keep: 1, trigger: {kind: turns}},
			{kind: summarize, in_place: true, keep_turns: 1, instruction: NOTES, trigger: {kind: turns, every: 3}}]`,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCountingJob(t)
			first := c.run("context=" + manager)
			fromRoot := samplesIn(t, first)
			out := c.run("context="+manager, "tasks.epochs=4", "search=tree-grpo", "tasks.start={solved_above: 6.5, from: "+first+"}")
			require.Equal(t, map[string][]int{"t": {7, 5, 1, 0}}, startsIn(t, out))
			run, err := dataset.Read(out)
			require.NoError(t, err)
			index, err := run.Indexes()
			require.NoError(t, err)
			require.Equal(t, "keep a list", index[0].Trees[0].Prompt)
			var rows []*dataset.Sample
			var late *dataset.Sample
			for _, s := range samplesIn(t, out) {
				rows = append(rows, s)
				if !s.IsLastRow {
					continue
				}
				require.Equal(t, fromRoot[len(fromRoot)-1].TokenIDs, s.TokenIDs)
				episode, err := s.Episode(rows)
				require.NoError(t, err)
				require.JSONEq(t, string(whole), string(episode))
				if s.GivenTurns == 0 {
					for _, piece := range s.Info.Volatile.Episode {
						require.NotContains(t, string(piece.Message), "assistant", "a sampled reply is stored once")
					}
					_, err = s.Episode(rows[1:])
					require.ErrorContains(t, err, "it has no row 0")
					s.Info.Volatile.Episode[0].End = 99
					_, err = s.Episode(rows)
					require.ErrorContains(t, err, "row 0 has no messages from 0 to 99")
				}
				if s.GivenTurns == 7 {
					require.Len(t, rows, 1, "given notes have no row")
					require.Equal(t, len("done")+1, s.Len()-int(s.PromptLen))
					late = s
				}
				rows = nil
			}
			c.requireReplayed(out, late)
		})
	}
}

func TestStartsFromAFoldedSuccessOfTheRun(t *testing.T) {
	c := newCountingJob(t)
	c.lazy = true
	out := c.run("context="+notesEverySecondTurn, "tasks.epochs=2", "search.size=8", "tasks.start={solved_above: 6.5, own: true, pass: 1}")
	require.Equal(t, map[string][]int{"t": {0, 7}}, startsIn(t, out))
	rows := samplesIn(t, out)
	c.requireReplayed(out, rows[len(rows)-1])
}

func TestAFailedRequestForGivenNotesKeepsTheStart(t *testing.T) {
	c := newCountingJob(t)
	first := c.run()
	c.failures.Store(1)
	out := c.run("context="+notesEverySecondTurn, "run.retries=-1", "tasks.start={solved_above: 6.5, from: "+first+"}")
	require.True(t, slices.ContainsFunc(samplesIn(t, out), func(s *dataset.Sample) bool { return s.GivenTurns == 7 && s.Reward != nil }))
}
