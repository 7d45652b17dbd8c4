package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// Rollouts of groups, folds and trees are played again as they were.
func TestReplay(t *testing.T) {
	slowtest.Mark(t)
	for name, file := range map[string]string{"group": quickstart, "fold": foldsPrefix, "tree": repository + "/examples/search/tree-grpo.yaml"} {
		t.Run(name, func(t *testing.T) {
			dir := newDir(t)
			ran(t, file, "--out", dir, "--set", "tasks.count=2")
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			played := 0
			for s, err := range run.Samples() {
				require.NoError(t, err)
				if !s.IsLastRow || played == 3 {
					continue
				}
				played++
				code, out, errs := focus(t, "replay", dir, string(s.RolloutID))
				require.Equal(t, cmd.ExitDone, code, errs)
				want := "end: " + string(s.StopReason)
				if s.Reward != nil {
					want += fmt.Sprintf(", reward %g", *s.Reward)
				}
				require.Equal(t, want, strings.TrimSpace(out[strings.LastIndex(out, "end: "):]))
			}
			require.Equal(t, 3, played)

			// Without its replies, a rollout ends at its first prompt.
			require.NoError(t, os.Truncate(filepath.Join(dir, "replies", "000000.log"), 400))
			sum, err := run.Summary(dataset.Query{}, 10)
			require.NoError(t, err)
			code, out, errs := focus(t, "replay", dir, string(sum.First[len(sum.First)-1].ID))
			require.Equal(t, cmd.ExitDone, code, errs)
			require.Contains(t, out, "the run has no reply to this prompt")
		})
	}
	code, _, errs := focus(t, "replay", t.TempDir(), "abc")
	require.Equal(t, cmd.ExitRefused, code, errs)
}

func TestReplayShowsTheEnvironmentOnlyAfterWholeReplies(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	managers := "context=[{kind: segments, tokens: 6}, {kind: summarize, in_place: true, max_reply_tokens: 8, trigger: {kind: turns, every: 1}}]"
	ran(t, repository+"/examples/notes.yaml", "--out", dir, "--set", "tasks.count=1", "--set", "search.size=1", "--set", managers)
	code, out, errs := focus(t, "replay", dir, string(samplesIn(t, dir)[0].RolloutID))
	require.Equal(t, cmd.ExitDone, code, errs)
	reply, fold, _ := strings.Cut(out, ", fold: ")
	require.Contains(t, reply, "a segment: the reply has not ended")
	require.Equal(t, 1, strings.Count(reply, "environment: "), out)
	require.Regexp(t, `^a prompt of \d+ tokens; the first \d+ are those of turn`, fold)
}
