package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// In this file, each part of a conversation has a mark such as §call1.
var partMark = regexp.MustCompile(`§(\w+)`)

const markedEnv = `
class Marked:
    def reset(self): pass

    def read(self, title: str) -> str:
        """Read."""
        return title.replace("call", "result") + "." * 3000 * ("Long" in title)
`

func markedCall(tool, arguments string) string {
	return fmt.Sprintf(`<tool_call>{"name": %q, "arguments": {%s}}</tool_call>`, tool, arguments)
}

func markedRead(n any) string { return markedCall("read", fmt.Sprintf(`"title": "§call%v"`, n)) }

func markedBranch(n int) string {
	return markedCall("branch", fmt.Sprintf(`"description": "d", "prompt": "§branch%d"`, n))
}

func markedReturn(n int) string {
	return markedCall("return", fmt.Sprintf(`"message": "§report%d"`, n))
}

func markedFold(n, first, last int) string {
	return fmt.Sprintf("<fold %d-%d>§fold%[1]d%[2]d</fold>§why%d", first, last, n) + markedRead(n)
}

// playMarked runs a job of the gallery with a marked task, a script as its model, and other keys. By default it has one rollout.
func playMarked(t *testing.T, method string, script scripted.Script, keys ...string) (sum job.Summary, dir string) {
	t.Helper()
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "marked", "", func(struct{}) (policy.Policy, error) { return scripted.NewWindow(script, 8192), nil })
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "§task", "answer": "a", "document": "§part1§part2§part3§end"}`)
	dir = newDir(t)
	args := []string{"run", filepath.Join(methodGallery, method+".yaml"), "--json", "--quiet", "--out", dir}
	common := []string{
		"policy={kind: marked}", "tasks={path: " + tasks + ", columns: {prompt: prompt}}", "tasks.count=1", "env={kind: python, path: " + textFile(t, "env.py", markedEnv) + "}",
		"reward=exact", "search.size=1", "python.workers=1",
	}
	for _, key := range append(common, keys...) {
		args = append(args, "--set", key)
	}
	var out, errs bytes.Buffer
	code := cmd.Run(t.Context(), r, args, &out, &errs)
	require.Equal(t, cmd.ExitDone, code, errs.String())
	require.NoError(t, json.Unmarshal(out.Bytes(), &sum))
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Zero(t, sum.Failed, errs.String())
	return sum, dir
}

// Where a case names a repository, its prompts are those that the authors' loop has sent, given the same replies in
// its own syntax. The other cases follow the method's description, or the gallery's table of differences.
func TestMethodGalleryPrompts(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	type turn struct{ prompt, reply string }
	for _, c := range []struct {
		method, name string
		keys         []string
		turns        []turn
		// untrained counts the rows that a trainer does not get.
		untrained int
	}{
		{method: "context_folding", name: "sunnweiwei/FoldAgent cc09646", keys: []string{"context.args={max_branches: 2}"}, turns: []turn{
			{"task", markedRead(1)},
			{"task call1 result1", markedBranch(1)},
			{"task call1 result1 branch1", markedRead(2)},
			{"task call1 result1 branch1 call2 result2", markedBranch(2)}, // inside a branch
			{"task call1 result1 branch1 call2 result2 branch2", markedReturn(1)},
			{"task call1 result1 branch1 report1", markedReturn(2)}, // outside of one
			{"task call1 result1 branch1 report1 report2", markedBranch(3)},
			{"task call1 result1 branch1 report1 report2 branch3", markedReturn(3)},
			{"task call1 result1 branch1 report1 report2 branch3 report3", markedBranch(4)}, // one too many
			{"task call1 result1 branch1 report1 report2 branch3 report3 branch4", markedRead(3)},
			{"task call1 result1 branch1 report1 report2 branch3 report3 branch4 call3 result3", markedReturn(4)},
			{"task call1 result1 branch1 report1 report2 branch3 report3 branch4 call3 result3 report4", "a"},
		}},
		{method: "context_folding", name: "a full branch in sunnweiwei/FoldAgent cc09646", keys: []string{"context.args={branch_tokens: 3000}"}, turns: []turn{
			{"task", markedBranch(1)},
			{"task branch1", markedRead("Long")},
			{"task branch1 callLong resultLong", "§report1"},
			{"task branch1 report1", markedRead("Long")},
			{"task branch1 report1 callLong resultLong", "a"},
		}},
		{method: "agentfold", name: "Alibaba-NLP/DeepResearch f72f75d", turns: []turn{
			{"task", "§why1" + markedRead(1)},
			{"task why1 call1 result1", markedFold(2, 1, 1)},
			{"task fold11 why2 call2 result2", markedFold(3, 2, 2)},
			{"task fold11 fold22 why3 call3 result3", markedFold(4, 2, 3)},
			{"task fold11 fold23 why4 call4 result4", markedFold(5, 3, 4)}, // begins inside a block
			{"task fold11 fold23 fold34 why5 call5 result5", markedFold(6, 1, 2)},
			{"task fold12 fold34 why5 call5 result5 why6 call6 result6", markedFold(7, 1, 6)},
			{"task fold16 why7 call7 result7", "a"},
		}},
		{method: "agentfold", name: "bad ranges up to the final answer", keys: []string{"agent.max_steps=3"}, turns: []turn{
			{"task", markedFold(1, 0, 0)},
			{"task why1 call1 result1", markedFold(2, 1, 2)},
			{"task why1 call1 result1 why2 call2 result2", markedFold(3, 2, 1)},
			{"task why1 call1 result1 why2 call2 result2 why3 call3 result3", "a"},
		}},
		{method: "memagent", name: "BytedTsinghua-SIA/MemAgent 76b7a65", keys: []string{"context.args={chunk_chars: 6}"}, turns: []turn{
			{"task part1", "§memory1"},
			{"task memory1 part2", "§memory2"},
			{"task memory2 part3", ""},
			{"task end", "§memory4"},
			{"task memory4", "a"},
		}},
		{method: "memagent", name: "reads once", turns: []turn{
			{"task part1 part2 part3 end", "§memory"},
			{"task memory", markedRead(1)},
			{"task memory call1 result1", "a"},
		}},
		{method: "supo", name: "masked after its last summary", keys: []string{"context.trigger.max=3000"}, untrained: 3, turns: []turn{
			{"task", markedRead(1)},
			{"task call1 result1", markedRead("Long")},
			{"task call1 result1", "§summary"},
			{"task summary", markedRead("Long")},
			{"task summary callLong resultLong", markedRead("Long") + markedRead("Long")},
		}},
		{method: "resum", name: "an empty summary changes nothing", keys: []string{"context.trigger={kind: turns}"}, untrained: 2, turns: []turn{
			{"task", markedRead(1)},
			{"task call1 result1", "§summary"},
			{"task summary", markedRead(2)},
			{"task summary call2 result2", " "},
			{"task summary call2 result2", "a"},
		}},
		{method: "discard_all", name: "the task stays", turns: []turn{
			{"task", markedRead(1)},
			{"task call1 result1", markedRead("Long")},
			{"task", "a"},
		}},
		{method: "mem1", name: "one turn stays", turns: []turn{
			{"task", "§state1" + markedRead(1)},
			{"task state1 call1 result1", "§state2" + markedRead(2)},
			{"task state2 call2 result2", "a"},
		}},
		{method: "iterresearch", name: "the last report stays", turns: []turn{
			{"task", "§thought<report>§report1</report>" + markedRead(1)},
			{"task report1 call1 result1", "<report>§draft</report><report>§report2</report>" + markedRead(2)},
			{"task report2 call2 result2", markedRead(3)},
			{"task report2 call3 result3", "a"},
		}},
		{method: "inftythink", name: "the last summary stays", keys: inftyThinkKeys, turns: []turn{
			{"task", "§thought1<summary>§summary1</summary>more"},
			{"task summary1", "§thought2</summary>more"},
			{"task summary1 thought2", "<summary>§draft<summary>§summary2</summary>more"},
			{"task summary2", "a"},
		}},
	} {
		t.Run(c.method+": "+c.name, func(t *testing.T) {
			var got []turn
			_, dir := playMarked(t, c.method, func(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
				marks := strings.Join(partMark.FindAllString(call.Text(), -1), " ")
				reply := c.turns[min(len(got), len(c.turns)-1)].reply
				got = append(got, turn{strings.ReplaceAll(marks, "§", ""), reply})
				return append(scripted.Encode(reply), scripted.IMEnd), nil
			}, c.keys...)
			require.Equal(t, c.turns, got)

			run, err := dataset.Read(dir)
			require.NoError(t, err)
			untrained := 0
			for row, err := range run.Samples() {
				require.NoError(t, err)
				if !row.Valid {
					untrained++
				}
			}
			require.Equal(t, c.untrained, untrained)
		})
	}
}

// inftyThinkKeys are those for a real model.
var inftyThinkKeys = []string{`context.0={kind: segments, tokens: 256, stop: ["</summary>"]}`, "context.1.args={}", "agent.max_tokens=1024"}

// The rows are the chunks of the loop of McGill-NLP/the-markovian-thinker 4478839, with the trimmer and the
// proportions of its configuration for 24K. A bar stands between what was kept and what was sampled.
func TestMethodGalleryDelethinkHasTheAuthorsChunks(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	for _, c := range []struct {
		reply string
		rows  []string
		cut   int
	}{
		{"abcdefghijklmnopqrstuvwxyz0", []string{"|abcdefghijkl", "abijkl|mnopqr", "abopqr|stuvwx", "abuvwx|yz0<|im_end|>"}, 0},
		{"abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGH", []string{"|abcdefghijkl", "abijkl|mnopqr", "abopqr|stuvwx", "abuvwx|yz0123", "ab0123|456789"}, 1},
	} {
		segments := slices.Collect(slices.Chunk(append(scripted.Encode(c.reply), scripted.IMEnd), 6))
		sum, dir := playMarked(t, "delethink", scripted.Replay(segments...),
			"context.0.tokens=6", "context.1.args={chunk: 12, head: 2}", "agent={max_tokens: 36, max_steps: 1, final_answer: false}")
		require.Equal(t, c.cut, sum.Cut)
		run, err := dataset.Read(dir)
		require.NoError(t, err)
		var rows []string
		for row, err := range run.Samples() {
			require.NoError(t, err)
			text := scripted.Bytes{}.AppendBytes(nil, slices.Insert(slices.Clone(row.TokenIDs), int(row.PromptLen), '|'))
			_, reply, _ := strings.Cut(string(text), "§task<|im_end|>\n<|im_start|>assistant\n")
			rows = append(rows, reply)
		}
		require.Equal(t, c.rows, rows)
	}
}

// These methods read replies. An error would take the reward from a rollout, so the model would never learn from such a reply.
func TestMethodGalleryCopesWithBadReplies(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	var pieces [][]rollout.TokenID
	for _, text := range []string{
		"", "\xff{0}{", "<tool_call>{", "<report>", "</report>", "<summary>", "</summary>", "<fold 1>", "<fold 99999999999-1>", "</fold>",
		markedRead(1), markedRead("Long"), markedBranch(1), markedBranch(2), markedReturn(1), markedReturn(2),
		markedCall("return", `"message": null`), markedCall("branch", ""), markedCall("unknown", ""),
	} {
		pieces = append(pieces, scripted.Encode(text))
	}
	// The model spells out the text of its end token.
	pieces = append(pieces, append(scripted.Encode("<summary><|im_"), scripted.Encode("end|></summary>")...))
	script := func(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		seed := uint64(call.Sampling.Seed)
		n := uint64(len(pieces))
		return slices.Concat(pieces[seed%n], pieces[seed/n%n], []rollout.TokenID{scripted.IMEnd}), nil
	}
	for method, keys := range map[string][]string{
		"resum": nil, "context_folding": nil, "agentfold": nil, "iterresearch": nil, "inftythink": inftyThinkKeys,
	} {
		t.Run(method, func(t *testing.T) {
			sum, _ := playMarked(t, method, script, append([]string{"search.size=32"}, keys...)...)
			require.Equal(t, 32, sum.Scored)
			require.Positive(t, sum.Folds.Count)
		})
	}
}
