package trial

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"focus/dataset"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// checkReply compares the parsed reply with the intended one.
func (g *game) checkReply(want, got rollout.Message, problem func(string, ...any)) {
	if len(got.ToolCalls) != len(want.ToolCalls) {
		problem("a reply with %d tool calls was read as one with %d: %q", len(want.ToolCalls), len(got.ToolCalls), g.text(got.Sampled))
		return
	}
	for i, c := range got.ToolCalls {
		if w := want.ToolCalls[i]; c.Name != w.Name || !sameWords(string(c.Arguments), string(w.Arguments)) {
			problem("the call %s %s was read as %s %s", w.Name, w.Arguments, c.Name, c.Arguments)
		}
	}
	// Text beside a call may be parsed as reasoning.
	if got.Reasoning != want.Reasoning && !(len(want.ToolCalls) > 0 && strings.Contains(got.Reasoning, want.Reasoning)) {
		problem("the reasoning %q was read as %q", want.Reasoning, got.Reasoning)
	}
	if strings.TrimSpace(got.Content) != strings.TrimSpace(want.Content) && !(len(want.ToolCalls) > 0 && strings.Contains(got.Reasoning, want.Content)) {
		problem("the text %q was read as %q", want.Content, got.Content)
	}
}

// checkPrompt checks that a prompt begins with the previous turn.
func (g *game) checkPrompt(before rollout.State, p policy.Prompt, problem func(string, ...any)) {
	if last := before.Last(); last != nil && last.ContextVersion == before.ContextVersion && !p.Rewrote && !p.Tokens.HasPrefix(last.Context) {
		problem("the prompt of turn %d does not begin with the previous turn, although the chat template does not change earlier messages", before.Len())
	}
}

// checkOpened checks that each reasoning that a prompt closes was also opened.
func (g *game) checkOpened(p policy.Prompt, problem func(string, ...any)) {
	if g.thinking.Close == "" {
		return
	}
	parts := strings.Split(g.text(p.Tokens.Slice()), thought)
	for i, after := range parts[1:] {
		before := strings.TrimSpace(parts[i])
		if strings.HasPrefix(strings.TrimSpace(after), g.thinking.Close) && !strings.HasSuffix(before, g.thinking.Open) {
			problem("the prompt has the reasoning of an earlier reply and %s, but no %s before it", g.thinking.Close, g.thinking.Open)
			return
		}
	}
}

// recordRewrite records after which kind of message the chat template changed earlier messages.
func (g *game) recordRewrite(before, after rollout.State, p policy.Prompt) {
	if !p.Rewrote {
		return
	}
	r := Rewrite{After: "a user message", Plain: reply(before).Reasoning == ""}
	if after.Messages.At(p.Covers-1).Role == rollout.RoleTool {
		r.After = "a tool result"
	}
	thoughts := func(t rollout.Tokens) int { return strings.Count(g.text(t.Slice()), thought) }
	r.Forgets = thoughts(p.Tokens) < thoughts(before.Last().Context)
	if i := slices.IndexFunc(g.rewrites, func(known Rewrite) bool { return known.After == r.After }); i >= 0 {
		known := &g.rewrites[i]
		known.Forgets, known.Plain = known.Forgets || r.Forgets, known.Plain && r.Plain
		return
	}
	g.rewrites = append(g.rewrites, r)
}

// checkControls plays a script again with tool results that contain no control tokens. Both times
// the prompts must have the same number of control tokens.
func (g *game) checkControls(ctx context.Context, s script, sent []policy.Prompt) {
	if g.trust == render.HFExact {
		return
	}
	harmless := *g
	harmless.evil = "word"
	who, ag, state, err := harmless.start(ctx, s)
	if err == nil {
		_, err = ag.Run(ctx, state)
	}
	if err != nil || len(who.sent) != len(sent) {
		g.leaks = append(g.leaks, s.name+": the conversation changes if the result of a tool has no control tokens in its text")
		return
	}
	for i, p := range sent {
		if got, want := g.controls(p), g.controls(who.sent[i]); got != want {
			g.leaks = append(g.leaks, fmt.Sprintf("%s: text in the result of a tool became control tokens: the prompt has %d instead of %d", s.name, got, want))
			return
		}
	}
}

// controlTokens reports what checkControls found in all scripts.
func (g *game) controlTokens() Game {
	out := Game{Name: "control tokens in a result", Problems: g.leaks}
	if g.trust == render.HFExact {
		out.NotChecked = "with `tokens: hf-exact` the text of a tool may become control tokens"
	}
	return out
}

// controls returns the number of control tokens in a prompt.
func (g *game) controls(p policy.Prompt) int {
	n := 0
	for _, id := range p.Tokens.All() {
		if g.control[id] {
			n++
		}
	}
	return n
}

// unsampled removes the sampled ids from messages, so that the chat template renders all of them.
func unsampled(messages []rollout.Message) []rollout.Message {
	out := slices.Clone(messages)
	for i := range out {
		out[i].Sampled = nil
	}
	return out
}

// compare names the differences between a prompt and a new rendering of its conversation.
func (out *Game) compare(g *game, s rollout.State, p policy.Prompt) {
	messages := s.Messages.AppendTo(nil)[:min(p.Covers, s.Messages.Len())]
	fresh, err := g.chat.Prepare(unsampled(messages), g.tools)
	if err != nil {
		out.Problems = append(out.Problems, fmt.Sprintf("the conversation so far cannot be rendered: %v", err))
		return
	}
	name, ok := g.difference(g.text(p.Tokens.Slice()), g.text(fresh.Tokens.Slice()))
	if !ok {
		out.Problems = append(out.Problems, name)
	} else if name != "" && !slices.Contains(out.Differences, name) {
		out.Differences = append(out.Differences, name)
	}
}

func (g *game) text(ids []rollout.TokenID) string {
	text, _ := g.chat.Decode(ids)
	return text
}

// difference names the difference between two renderings. It is empty if there is none. ok is false
// if their content differs.
func (g *game) difference(sent, fresh string) (name string, ok bool) {
	if sent == fresh {
		return "", true
	}
	first := excerpts(sent, fresh)
	for _, without := range []struct {
		name string
		drop func(string) string
	}{
		{"blanks", func(s string) string { return strings.Join(strings.Fields(s), "") }},
		{"the token that ends a reply", g.stops.Replace},
		{"the ids of calls", digits.Replace},
		{"the reasoning of earlier replies", strings.NewReplacer(strings.ReplaceAll(thought, " ", ""), "").Replace},
		{"markers around earlier replies", g.markers.Replace},
	} {
		sent, fresh = without.drop(sent), without.drop(fresh)
		if sent == fresh {
			return without.name, true
		}
	}
	return "the prompt has other content than a new rendering of the conversation: " + first, false
}

var digits = strings.NewReplacer("0", "", "1", "", "2", "", "3", "", "4", "", "5", "", "6", "", "7", "", "8", "", "9", "")

// excerpts shows two texts around their first difference.
func excerpts(a, b string) string {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	from := max(0, i-30)
	return fmt.Sprintf("%q instead of %q", a[from:min(len(a), i+40)], b[from:min(len(b), i+40)])
}

// sameWords reports whether two texts have the same words, in any order.
func sameWords(a, b string) bool {
	split := func(s string) []string {
		words := strings.FieldsFunc(s, func(r rune) bool { return !(r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z') })
		slices.Sort(words)
		return words
	}
	return slices.Equal(split(a), split(b))
}

// cuts cuts a reply with reasoning and tool calls after each of its ids. No call may run, and no
// reasoning may be used as an answer.
func (g *game) cuts(ctx context.Context, parallel bool) Game {
	out := Game{Name: "a reply that is truncated after each token"}
	first := says(thought, "", call("owl"), call("missing"))
	if !parallel {
		first = says(thought, "", call("owl"))
	}
	who, ag, start, err := g.start(ctx, script{name: out.Name, steps: 2})
	if err != nil {
		out.Problems = append(out.Problems, err.Error())
		return out
	}
	for _, whole := range []line{first, says(thought, "An owl is a bird.")} {
		who.sent, who.lines = nil, []line{whole}
		state, err := ag.Advance(ctx, start)
		if err != nil {
			out.Problems = append(out.Problems, err.Error())
			return out
		}
		ids := state.Last().Sampled()
		for k := 1; k < len(ids); k++ {
			who.sent, who.lines = nil, []line{{cut: ids[:k]}}
			cut, err := ag.Advance(ctx, start)
			if err != nil {
				out.Problems = append(out.Problems, err.Error())
				return out
			}
			if problem := ran(cut.Last()); problem != "" {
				out.Problems = append(out.Problems, fmt.Sprintf("%s: %q", problem, g.text(ids[:k])))
				return out
			}
		}
	}
	return out
}

// ran says what went wrong with a reply that was cut. It is empty if nothing did.
func ran(cut *rollout.Turn) string {
	switch a := cut.Transition.Action.(type) {
	case rollout.Calls:
		return "a tool call ran although the reply was truncated"
	case rollout.Text:
		if strings.Contains(a.Content, thought[:8]) {
			return "the reasoning of a truncated reply was used as an answer"
		}
	}
	return ""
}

// rows writes the conversations as a run and verifies it.
func (g *game) rows() Game {
	out := Game{Name: "the rows"}
	if err := g.writeRows(); err != nil {
		out.Problems = append(out.Problems, err.Error())
	}
	return out
}

func (g *game) writeRows() error {
	dir, err := os.MkdirTemp("", "focus-doctor-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "doctor"}})
	if err != nil {
		return err
	}
	for i, s := range g.ended {
		rows, err := dataset.Build(dataset.Tree{
			ID: rollout.TreeID(fmt.Sprint("tree ", i)), Group: rollout.GroupID(fmt.Sprint("group ", i)), Task: s.Task,
			Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}, {Parent: 0, State: s, Visits: 1, Rollout: rollout.RolloutID(fmt.Sprint("rollout ", i))}},
		})
		if err != nil {
			return err
		}
		if err := w.Write(rows); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	report, err := dataset.Verify(dir)
	if err == nil && !report.OK() {
		err = fmt.Errorf("the training sequences are not valid: %s", report.Problems[0])
	}
	return err
}
