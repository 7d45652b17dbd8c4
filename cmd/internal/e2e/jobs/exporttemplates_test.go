package jobs

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/job/starts"
	"focus/internal/fake"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/rollout"
)

// modelFamily has a real chat template. tokens begins with those that begin a text and end a reply.
type modelFamily struct{ template, tokens, keys, call string }

func gemmaFamily() modelFamily {
	// The call has other blanks than focus would write, and the prompts keep them.
	return modelFamily{"lenml__tokenizer-gemma3.jinja", "<bos> <end_of_turn> <start_of_turn>", "tools: text", `So: <tool_call>{"name":"%s","arguments":{"%s":%v}}</tool_call>`}
}

func nemoFamily() modelFamily {
	const tokens = "<s> </s> [INST] [/INST] [AVAILABLE_TOOLS] [/AVAILABLE_TOOLS] [TOOL_CALLS] [TOOL_RESULTS] [/TOOL_RESULTS]"
	return modelFamily{"llamacpp__mistralai-Mistral-Nemo-Instruct-2407.jinja", tokens, "tools: template", `[TOOL_CALLS][{"name": "%s", "arguments": {"%s": %v}, "id": "abcdefghi"}]`}
}

// glmFamily has a template that drops the reasoning of earlier replies.
func glmFamily() modelFamily {
	const call = "\n<think>Hm.</think>\n" + `<tool_call>{"name":"%s","arguments":{"%s":%v}}</tool_call>`
	return modelFamily{"llamacpp__GLM-4.6.jinja", "<s> <|user|> <|assistant|> <|system|> <think> </think>", "tools: text", call}
}

// folder writes the model with a tokenizer of bytes, which loads at once.
func (f modelFamily) folder(t *testing.T) string {
	var file map[string]any
	require.NoError(t, json.Unmarshal(policytest.Folder()["tokenizer.json"].Data, &file))
	tokens := strings.Fields(f.tokens)
	var added []any
	for i, token := range tokens {
		added = append(added, map[string]any{"id": 256 + i, "content": token, "special": true})
	}
	file["added_tokens"] = added
	text, err := json.Marshal(file)
	require.NoError(t, err)
	template, err := os.ReadFile(goldens.Path(t, "chat", "templates", f.template))
	require.NoError(t, err)
	dir := t.TempDir()
	writeFile(t, dir, "tokenizer.json", text)
	writeFile(t, dir, "chat_template.jinja", template)
	writeFile(t, dir, "tokenizer_config.json", fmt.Appendf(nil, `{"bos_token": %q, "eos_token": %q}`, tokens[0], tokens[1]))
	return dir
}

// play runs a job in which the model calculates three times and submits. It returns the run, and each prompt that the
// server has got, with its reply.
func (f modelFamily) play(t *testing.T, model, keys string) (dir string, seen [][]rollout.TokenID) {
	return f.playIn(t, "calculator", model, keys)
}

func (f modelFamily) playIn(t *testing.T, env, model, keys string) (dir string, seen [][]rollout.TokenID) {
	chat, err := render.Load(model, render.Options{})
	require.NoError(t, err)
	var mu sync.Mutex
	script := func(r *fake.Request, out *fake.Reply) {
		prompt, _ := chat.Decode(r.Prompt)
		done := strings.Count(prompt, `"700`) + 2*strings.Count(prompt, "twice")
		reply := fmt.Sprintf(f.call, "calculator", "expression", fmt.Sprintf(`"700%d"`, r.Seed%10))
		if done >= 3 {
			reply = fmt.Sprintf(f.call, "submit", "answer", r.Seed%2)
		}
		if strings.Contains(prompt, "Take notes!") {
			reply = "Calculated twice."
		}
		if strings.HasSuffix(prompt, "So:") {
			reply = strings.TrimPrefix(reply, "So:")
		}
		out.Tokens = append(chat.Encode(reply), chat.StopIDs()[0])
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, slices.Concat(r.Prompt, out.Tokens))
	}
	srv, err := fake.Start(fake.Config{EOS: chat.StopIDs()[0], Vocab: len(chat.Abilities().Vocabulary()), Encode: chat.Encode, Script: script})
	require.NoError(t, err)
	dir = newDir(t)
	ran(t, jobFile(t, fmt.Sprintf(`{seed: 1, env: %s, search: {size: 6}, policy: {kind: server, url: %q, tokenizer: %q, %s}, %s}`, env, srv.URL, model, f.keys, keys)), "--out", dir)
	require.NoError(t, srv.Close())
	return dir, seen
}

func calculatorTask(t *testing.T, prompt, keys string) string {
	return fmt.Sprintf("tasks: {path: %q, %s}", textFile(t, "tasks.jsonl", `{"id": "t", "answer": 1, "expression": "3-2", "prompt": `+prompt+`}`), keys)
}

const (
	withSystem    = `[{"role": "system", "content": "Be brief."}, {"role": "user", "content": "One?"}]`
	foldAfterTwo  = `, context: {kind: summarize, instruction: "Take notes!", max_folds: 1, trigger: {kind: turns, every: 2}`
	foldQuoting   = foldAfterTwo + "}"
	foldKeeping   = foldAfterTwo + ", keep_turns: 1}"
	foldInItsTurn = foldAfterTwo + ", in_place: true}"
)

// A trainer renders a whole example at once. Each target must then stand after the ids that the server got for it.
func TestTheChatTemplateMakesTheIDsOfTheServerFromAnExport(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name                  string
		family                modelFamily
		prompt, task, context string
	}{
		{"gemma", gemmaFamily(), `"One?"`, "", ""},
		{"gemma with a prefill", gemmaFamily(), `[{"role": "user", "content": "One?"}, {"role": "assistant", "content": "So:"}]`, "prefill: true", ""},
		{"gemma with a kept turn", gemmaFamily(), withSystem, "", foldKeeping},
		{"gemma with a fold in place", gemmaFamily(), withSystem, "", foldInItsTurn},
		{"nemo", nemoFamily(), withSystem, "", ""},
		{"nemo with a fold", nemoFamily(), withSystem, "", foldQuoting},
		{"nemo with a fold in place", nemoFamily(), withSystem, "", foldInItsTurn},
		{"nemo with a kept turn", nemoFamily(), `"One?"`, "", foldKeeping},
	} {
		t.Run(c.name, func(t *testing.T) {
			model := c.family.folder(t)
			dir, seen := c.family.play(t, model, calculatorTask(t, c.prompt, c.task)+c.context)
			template, err := render.LoadTemplate(os.DirFS(model), render.Options{Tokens: render.HFExact})
			require.NoError(t, err)
			check := func(line gjson.Result, completion string) {
				messages := slices.Concat(line.Get("prompt").Array(), line.Get(completion).Array())
				var list []json.RawMessage
				targets := 0
				for i, m := range messages {
					list = append(list, json.RawMessage(m.Raw))
					if i >= int(line.Get("prompt.#").Int()) && m.Get("role").Str == "assistant" {
						targets++
					}
				}
				text, _ := json.Marshal(list)
				tools := strings.TrimPrefix(line.Get("tools").Str, "[]") // TRL passes none for an empty list
				got, err := template.RenderJSON(text, json.RawMessage(tools), false)
				require.NoError(t, err, line.Raw)
				found := map[int]bool{}
				for _, ids := range seen {
					if len(ids) <= len(got.IDs) && slices.Equal(ids, got.IDs[:len(ids)]) {
						found[len(ids)] = true
					}
				}
				require.GreaterOrEqual(t, len(found), max(targets, 1), got.Text)
				require.True(t, found[len(got.IDs)] || found[len(got.IDs)-1], "only a newline may follow the last reply: %s", got.Text)
			}
			lines, _ := exported(t, dir, "--notes")
			assert.Equal(t, c.context != "", slices.Contains(exportedColumn(lines, "kind"), "fold"))
			for _, line := range lines {
				if line.Get("prompt").Exists() {
					check(line, "completion")
				} else {
					check(line, "messages")
				}
			}
			pairs, _ := exported(t, dir, "--pairs")
			for _, line := range pairs {
				check(line, "chosen")
				check(line, "rejected")
			}
		})
	}
}

func TestAnEarlierCallKeepsItsSpellingWithoutItsReasoning(t *testing.T) {
	slowtest.Mark(t)
	glm := glmFamily()
	dir, _ := glm.play(t, glm.folder(t), calculatorTask(t, withSystem, "")+", warnings: {template-fails: ignore}")
	lines, _ := exported(t, dir)
	replies := lines[len(lines)-1].Get(`messages.#(role=="assistant")#.content`).Array()
	require.Greater(t, len(replies), 1)
	for _, reply := range replies {
		assert.Contains(t, reply.Str, `<tool_call>{"name":"`)
	}
}

func TestAnExportWithoutTheChatTemplateIsRefused(t *testing.T) {
	slowtest.Mark(t)
	model, moved := gemmaFamily().folder(t), filepath.Join(t.TempDir(), "moved")
	dir, _ := gemmaFamily().play(t, model, calculatorTask(t, `"One?"`, ""))
	want := allPrinted(t, "export", dir)
	require.NoError(t, os.Rename(model, moved))
	for flag, why := range map[string]string{"--notes": "name the model with --tokenizer", "--tokenizer=" + modelDir: "another tokenizer or chat template"} {
		code, _, errs := focus(t, "export", dir, flag)
		assert.Equal(t, cmd.ExitRefused, code)
		assert.Contains(t, errs, why)
	}
	assert.Equal(t, want, allPrinted(t, "export", dir, "--tokenizer", moved))
	stored, _ := exported(t, dir, "--keep-messages")
	assert.Contains(t, stored[0].Get("messages.#.role").Raw, `"tool"`)
}

func TestAnExportNeedsNoChatTemplateThatHasChangedNothing(t *testing.T) {
	slowtest.Mark(t)
	model := gemmaFamily().folder(t)
	dir, _ := gemmaFamily().playIn(t, "countdown", model, "tasks: {count: 1}, agent: {max_steps: 1}")
	want, _ := exported(t, dir, "--keep-truncated")
	require.NotEmpty(t, want)
	require.NoError(t, os.RemoveAll(model))
	got, errs := exported(t, dir, "--keep-truncated")
	assert.Equal(t, want, got)
	assert.Contains(t, errs, "not on this machine")
}

func TestAnExportThatNoMessagesCanGiveIsRefused(t *testing.T) {
	slowtest.Mark(t)
	nemo := nemoFamily()
	nemo.keys = "history: keep"
	kept, _ := nemo.play(t, nemo.folder(t), calculatorTask(t, withSystem, "")+", warnings: {template-fails: ignore}")
	code, _, errs := focus(t, "export", kept)
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Contains(t, errs, "the run has left them where they were")
	stored, _ := exported(t, kept, "--keep-messages")
	assert.Len(t, stored, 6)
}

func TestAnExportGivesTheStartsOfItsRun(t *testing.T) {
	slowtest.Mark(t)
	for _, family := range []modelFamily{gemmaFamily(), nemoFamily()} {
		dir, _ := family.play(t, family.folder(t), calculatorTask(t, withSystem, ""))
		solved := func(from string) []rollout.Message {
			earlier, err := starts.Open(t.Context(), starts.Config{From: from}, "")
			require.NoError(t, err)
			s, err := earlier.Of("t")
			require.NoError(t, err)
			return s.Messages
		}
		want := solved(dir)
		for _, name := range []string{"sft.jsonl", "sft.parquet"} {
			file := filepath.Join(t.TempDir(), name)
			allPrinted(t, "export", dir, "--out", file)
			got := solved(file)
			assert.Equal(t, want[:len(got)], got, name)
			assert.GreaterOrEqual(t, len(got), len(want)-1, "only the result of the last call may be missing")
		}
	}
}
