package trial

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/parser"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
	"focus/rollout"
)

const chatml = "{% if tools %}{{ tools | tojson }}{% endif %}{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}" +
	"{% for c in m.tool_calls or [] %}<tool_call>\n{{ c.function | tojson }}\n</tool_call>{% endfor %}<|im_end|>\n{% endfor %}" +
	"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"

// leaky renders whole prompts correctly. When it extends a prompt, the text of tool results can
// become control tokens.
type leaky struct {
	*render.Template
	exact *render.Template
}

func (l leaky) Bridge(g render.Gap) (render.Bridge, error) { return l.exact.Bridge(g) }

// The test checks the prompts that were sent. So it finds control tokens that only appear when a
// prompt is extended.
func TestControlTokensInAnExtendedPromptAreFound(t *testing.T) {
	tok, err := tokenizer.LoadFS(policytest.Folder())
	require.NoError(t, err)
	template := func(trust render.Trust) *render.Template {
		r, err := render.NewTemplate(tok, trust, render.Source{Text: chatml, Special: map[string]string{"eos_token": "<|im_end|>"}})
		require.NoError(t, err)
		return r
	}
	safe, exact := template(render.Safe), template(render.HFExact)
	for name, c := range map[string]struct {
		renderer render.Renderer
		want     string
	}{
		"sound":  {safe, ""},
		"broken": {leaky{safe, exact}, "text in the result of a tool became control tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			chat, err := render.NewChat(c.renderer, tok, render.Fork)
			require.NoError(t, err)
			g := Model{Chat: chat, Parser: parser.Hermes(), Added: tok.Added()}.newGame(policy.LookUp)
			require.Empty(t, g.one(t.Context(), scripts(true)[1]).Problems)
			found := fmt.Sprint(g.controlTokens().Problems)
			if c.want == "" {
				require.Equal(t, "[]", found)
				return
			}
			require.Contains(t, found, c.want)
		})
	}
}

// hasty is a parser that returns the calls of a reply that was cut.
type hasty struct{ parser.Parser }

func (h hasty) Parse(r parser.Reply) parser.Parsed {
	r.Finish = rollout.FinishStop
	return h.Parser.Parse(r)
}

// If a reply is cut near its end, it can contain a complete call. That call must not run either.
func TestRepliesAreCutAfterEachToken(t *testing.T) {
	chat, err := render.LoadFS(tinylm.Bundled(), render.Options{})
	require.NoError(t, err)
	for name, c := range map[string]struct {
		parser parser.Parser
		want   string
	}{
		"sound": {parser.Hermes(), "[]"},
		"hasty": {hasty{parser.Hermes()}, "a tool call ran although the reply was truncated"},
	} {
		t.Run(name, func(t *testing.T) {
			g := Model{Chat: chat, Parser: c.parser}.newGame(policy.LookUp)
			require.Contains(t, fmt.Sprint(g.cuts(t.Context(), true).Problems), c.want)
		})
	}
}

// withUnused returns a model's folder with n unused added tokens.
func withUnused(t *testing.T, n int) fstest.MapFS {
	dir := policytest.Folder()
	var file map[string]any
	require.NoError(t, json.Unmarshal(dir["tokenizer.json"].Data, &file))
	var added []map[string]any
	for i := range n {
		added = append(added, map[string]any{"id": 256 + i, "content": fmt.Sprintf("<unused%d>", i), "special": true})
	}
	file["added_tokens"] = added
	data, err := json.Marshal(file)
	require.NoError(t, err)
	dir["tokenizer.json"] = &fstest.MapFile{Data: data}
	return dir
}

// The tokens of the chat template are tested even if there are many unused ones.
func TestTokensOfTheTemplateAreTested(t *testing.T) {
	tok, err := tokenizer.LoadFS(withUnused(t, 200))
	require.NoError(t, err)
	text := controlText(tok.Added(), func(marker string) bool { return marker == "<unused199>" })
	require.Contains(t, text, "<unused199>")
	require.Contains(t, text, "<unused0>")
	require.NotContains(t, text, "<unused198>")
}
