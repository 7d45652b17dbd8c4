package jobs

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli"
	"focus/internal/batch/foldcheck"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

const (
	orderCall  = "<tool_call>\n{\"name\": \"get_order\", \"arguments\": {\"order_id\": 237}}\n</tool_call>"
	soundNotes = "The buyer lives in Porto."
	sumUp      = "Sum up now, and leave out nothing that you need."
	foldsOnce  = "{kind: summarize, trigger: turns, max_folds: 1, max_interactions: 2, instruction: '" + sumUp + "'"
)

// buyerJob writes a job of two rollouts. Its model looks up an order, and gives these replies to any request for notes.
func buyerJob(t *testing.T, manager string, notes ...string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := jobFile(t, "tasks: rows.jsonl\nenv: shop.py\nreward: score.py\npython: {workers: 1}\nsearch: {kind: group, size: 2}\n"+
		"policy: {kind: scripted, path: replies.yaml}\ncontext: "+manager)
	replies, err := json.Marshal([]map[string]any{
		{"contains": "Yes or no?", "turns": [][]string{{""}}},
		{"contains": "Not run:", "turns": [][]string{notes[len(notes)-1:]}},
		{"contains": "These are the notes", "turns": [][]string{{"Rome"}}},
		{"contains": "My notes", "turns": [][]string{{"Rome"}}},
		{"contains": "<summary>", "turns": [][]string{{"Rome"}}},
		{"contains": sumUp, "turns": [][]string{notes[:1]}},
		{"contains": "Above is a record", "turns": [][]string{notes[:1]}},
		{"turns": [][]string{{orderCall}, {"Porto"}}},
	})
	require.NoError(t, err)
	dir := filepath.Dir(file)
	writeFile(t, dir, "replies.yaml", replies)
	writeFile(t, dir, "rows.jsonl", []byte(`{"prompt": "Where does the buyer of order 237 live?", "answer": "Porto", "page": "The old mill\nstands by the river."}`))
	writeFile(t, dir, "score.py", []byte("def score(response, answer): return float(answer in response)"))
	writeFile(t, dir, "shop.py", []byte(`class Shop:
    def reset(self, **row): pass
    def get_order(self, order_id: int) -> str:
        """Get an order."""
        return "`+soundNotes+`"
`))
	return file
}

// writeManager writes notes.py. Its statements run in the first fold, and set `notes` or return.
func writeManager(t *testing.T, file, statements string) {
	writeFile(t, filepath.Dir(file), "notes.py", []byte(`def user(text): return [{"role": "user", "content": text}]
async def compact(c):
    if c.folds: return None
    request = c.messages + user("`+sumUp+`")
    probe = c.messages + user("Yes or no?")
    `+statements+`
    return c.seed + user("My notes: " + notes)
`))
}

func warningOf(all []notice.Warning, code notice.Code) string {
	for _, w := range all {
		if w.Code.Name == code.Name {
			return w.Text
		}
	}
	return ""
}

func TestBadFoldsAreNamed(t *testing.T) {
	const retold, inPlace, python = foldsOnce + "}", foldsOnce + ", in_place: true}", "{path: notes.py, trigger: turns}"
	const asks = "notes = await c.ask(request)"
	for name, c := range map[string]struct {
		manager, statements string
		replies             []string
		// These are for one rollout.
		notes, refused int
		fault          foldcheck.Fault
	}{
		"calls in place":             {inPlace, "", []string{orderCall}, 1, 3, foldcheck.Call},
		"calls of a tool not shown":  {retold, "", []string{orderCall}, 1, 3, foldcheck.Call},
		"broken calls in place":      {inPlace, "", []string{"<tool_call>\n{]\n</tool_call>"}, 1, 3, foldcheck.Call},
		"a call, and then notes":     {inPlace, "", []string{orderCall, soundNotes}, 1, 1, ""},
		"empty":                      {retold, "", []string{" "}, 1, 0, foldcheck.Empty},
		"echo":                       {retold, "", []string{sumUp}, 1, 0, foldcheck.Echo},
		"echo in place":              {inPlace, "", []string{sumUp}, 1, 0, foldcheck.Echo},
		"a copy of the result":       {retold, "", []string{soundNotes}, 1, 0, ""},
		"no JSON":                    {foldsOnce + ", structured_summary: true}", "", []string{soundNotes}, 1, 0, foldcheck.Rejected},
		"c.ask gets a call":          {python, asks, []string{orderCall}, 1, 1, foldcheck.Call},
		"c.ask gets a broken call":   {python, asks, []string{"<tool_call>\n{]\n</tool_call>"}, 1, 1, foldcheck.Call},
		"a probe after the notes":    {python, asks + "; await c.ask(probe)", []string{soundNotes}, 1, 0, ""},
		"a probe before an echo":     {python, "await c.ask(probe); " + asks, []string{sumUp}, 1, 0, foldcheck.Echo},
		"a probe without a change":   {python, "await c.ask(request); return None", []string{orderCall}, 0, 0, ""},
		"a probe before a drop":      {python, "await c.ask(probe); return c.seed", []string{""}, 0, 0, ""},
		"a probe of one token":       {python, "notes = await c.ask(probe, max_tokens=1)", []string{""}, 0, 0, ""},
		"a sub-agent":                {python, "notes = await c.ask(request, tools=True, steps=1)", []string{orderCall}, 0, 0, ""},
		"a copy from the task's row": {python, `notes = await c.ask(request + user(c.row["page"]))`, []string{"The old mill stands by the river."}, 1, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			file := buyerJob(t, c.manager, c.replies...)
			writeManager(t, file, c.statements)
			sum := ran(t, file, "--out", newDir(t), "--set", "agent.max_fold_failures=1")
			assert.Equal(t, 2*c.notes, sum.Notes.Count)
			assert.Equal(t, 2*c.refused, sum.Visible[tally.CallInFold])
			assert.Zero(t, sum.EmptyReplies)
			warning := warningOf(sum.Notices, notice.FoldBad)
			if c.fault == "" {
				assert.Empty(t, warning)
				return
			}
			assert.Regexp(t, `^2 of 2 folds have bad notes \(`+string(c.fault)+` 2\).*guided: true.*The first, in task`, warning)
			assert.Regexp(t, "need not be the cause: 2 of 2 rollouts had a fold", warningOf(sum.Notices, notice.RewardConstant))
			assert.NotContains(t, strings.Join(sum.Warnings, "\n"), "reward.text")
		})
	}
}

func TestAJobGoesOnAfterUnusableNotes(t *testing.T) {
	const raises = "await c.ask(request); from focus_rollouts.context import IncompleteCompactionError as E; raise E('no')"
	for _, manager := range []string{foldsOnce + "}", foldsOnce + ", in_place: true}", "{path: notes.py, trigger: turns}"} {
		file := buyerJob(t, manager, " ")
		writeManager(t, file, raises)
		sum := ran(t, file, "--out", newDir(t))
		assert.Equal(t, 2, sum.Solved, manager)
		assert.Equal(t, 2, sum.Notes.Discarded, manager)
		assert.Zero(t, sum.Folds.Count, manager)
		assert.Contains(t, warningOf(sum.Notices, notice.FoldBad), "(empty 2). After 2 of these folds the rollout went on unfolded")
	}
	sum := ran(t, buyerJob(t, foldsOnce+"}", " "), "--out", newDir(t), "--set", "agent.max_fold_failures=1")
	assert.Zero(t, sum.Solved)
	assert.Contains(t, warningOf(sum.Notices, notice.FoldBad), "2 of 2 rollouts ended as fold_failed. If the model was not trained")
}

func TestEachMemoryOfMemAgentIsAFold(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	sum := ran(t, filepath.Join(methodGallery, "memagent.yaml"), "--out", newDir(t), "--set", "python.workers=1")
	assert.Equal(t, 2*sum.Rollouts, sum.Folds.Count, "the document has two chunks")
	assert.Equal(t, 2*sum.Rollouts, sum.Notes.Count)
	assert.Zero(t, sum.Folds.FreedNothing)
}

// withReplies gives the model of a job these choices for each turn.
func withReplies(t *testing.T, file string, turns ...[]string) string {
	replies, err := json.Marshal([]map[string]any{{"turns": turns}})
	require.NoError(t, err)
	writeFile(t, filepath.Dir(file), "replies.yaml", replies)
	return file
}

func TestMalformedCallsDoNotBlameTheParser(t *testing.T) {
	broken := strings.Replace(orderCall, "}}", "}", 1)
	file := withReplies(t, buyerJob(t, "append_only", ""), []string{broken}, []string{broken}, []string{orderCall}, []string{"Rome"})
	_, summary, warnings := focus(t, "run", file, "--out", newDir(t), "--quiet", "--set", "search.size=7")
	assert.Contains(t, warnings, "the model has written a malformed tool call")
	assert.Contains(t, summary, "14 of 21 replies with a tool call are malformed")
	assert.NotRegexp(t, "`parser`|reward.text", summary+warnings)
}

func TestEmptyRepliesAndSummariesAreCounted(t *testing.T) {
	const call = "<tool_call>\n" + `{"name": "summarise_messages", "arguments": {"from": 1, "to": 2, "summary": ""}}` + "\n</tool_call>"
	file := withReplies(t, buyerJob(t, "context_tools", ""), []string{orderCall}, []string{call}, []string{"\n"})
	_, summary, _ := focus(t, "run", file, "--out", newDir(t), "--quiet")
	assert.Regexp(t, `(?s)notes +2 of 2 folds have bad notes \(empty 2\).*\nempty +2 of the replies`, summary)
}

func TestNotesThatAToolAsksForAreChecked(t *testing.T) {
	const call = "<tool_call>\n" + `{"name": "shorten", "arguments": {}}` + "\n</tool_call>"
	file := withReplies(t, buyerJob(t, "notes.py", ""), []string{call}, []string{""})
	writeFile(t, filepath.Dir(file), "notes.py", []byte(`class Notes:
    async def shorten(self, c) -> str:
        """Shortens the conversation."""
        notes = await c.ask(c.messages + [{"role": "user", "content": "Sum up."}])
        c.messages = c.seed + [{"role": "user", "content": "My notes: " + notes}] + c.messages[-1:]
        return "done"
`))
	sum := ran(t, file, "--out", newDir(t))
	assert.Contains(t, warningOf(sum.Notices, notice.FoldBad), "2 of 2 folds have bad notes (empty 2)")
}

func TestAGuidedFoldIsNotAdvisedAgain(t *testing.T) {
	r, _ := rehearsed(t, cmd.ExitProblems, buyerJob(t, foldsOnce+", guided: true}", ""))
	warning := warningOf(r.Notices, notice.FoldBad)
	assert.Contains(t, warning, "(empty 2)")
	assert.NotContains(t, warning, "guided")
}

func TestRehearsalShowsAFold(t *testing.T) {
	const late = "trigger: {kind: turns, every: 50}"
	const summarize = "{kind: summarize, keep_turns: 2, instruction: '" + sumUp + "', " + late + "}"
	for _, manager := range []string{summarize, "prefix_summary", "{path: notes.py, " + late + "}", "[mask_observations, " + summarize + "]"} {
		t.Run(manager, func(t *testing.T) {
			file := buyerJob(t, manager, "Porto is the city.")
			writeManager(t, file, "notes = await c.ask(request)")
			r, verdict := rehearsed(t, cmd.ExitDone, file, "--set", "warnings.reward-constant=error")
			assert.Regexp(t, `(?s)mean 1.000 of 2.*forced without a trigger: 2 with notes.*get_order.*fold replaced.*Porto is the city.*Rome`, cli.RehearsalText(r))
			assert.Equal(t, "nothing has failed", strings.TrimSpace(verdict))
		})
	}
	for _, manager := range []string{summarize, foldsOnce + "}"} {
		t.Run("bad notes of "+manager, func(t *testing.T) {
			file := buyerJob(t, manager, "\x1b"+sumUp)
			r, verdict := rehearsed(t, cmd.ExitProblems, file)
			assert.Contains(t, verdict, "2 of 2 folds have bad notes (repeats_request 2)")
			assert.Equal(t, manager == summarize, strings.Contains(verdict, "forced"))
			assert.Contains(t, warningOf(r.Notices, notice.FoldBad), sumUp)
			assert.NotContains(t, cli.RehearsalText(r), "\x1b")
			_, verdict = rehearsed(t, cmd.ExitDone, file, "--set", "warnings.fold-bad=ignore")
			assert.Contains(t, verdict, "have bad notes")
		})
	}
	t.Run("nothing to fold", func(t *testing.T) {
		_, verdict := rehearsed(t, cmd.ExitDone, withReplies(t, buyerJob(t, summarize, ""), []string{"Porto"}))
		assert.Regexp(t, "is not proven\nfolds +not tried", verdict)
	})
}
