package render

import (
	"fmt"
	"slices"
	"strings"

	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// Bridge returns the ids after a reply, up to the place where the next reply begins. The
// cost does not depend on the length of the conversation. It renders only the tools, the
// first round, the last round and one exchange of each kind; see [Template.shorten].
func (t *Template) Bridge(g Gap) (Bridge, error) { return t.bridgeInto(nil, g) }

// bridgeInto is Bridge with memory for the ids.
func (t *Template) bridgeInto(ids []rollout.TokenID, g Gap) (Bridge, error) {
	if g.Covered < 1 || g.Covered > len(g.Messages) {
		return Bridge{}, fmt.Errorf("bridge after message %d of %d", g.Covered-1, len(g.Messages))
	}
	tools, err := t.tools(g.Tools)
	if err != nil {
		return Bridge{}, err
	}
	var keep []bool
	// A template may number the pictures of the whole conversation, so none is left out.
	if !hasPictures(g.Messages) {
		keep = t.shorten(g.Messages, g.Covered-1)
	}
	all := t.adapt(g.Messages, g.Tools, keep)
	reply := len(all) - 1
	for reply > 0 && all[reply].from >= g.Covered {
		reply--
	}
	return t.bridge(ids[:0], t.values(all), tools, reply, g.Last, all[reply].Sampled)
}

func (t *Template) bridge(ids []rollout.TokenID, values []jinja.Value, tools jinja.Value, reply int, last rollout.TokenID, said []rollout.TokenID) (Bridge, error) {
	whole, err := t.render(values, tools, true)
	if err != nil {
		return Bridge{}, err
	}
	sent, err := t.render(values[:reply], tools, true)
	if err != nil {
		return Bridge{}, err
	}
	var b Bridge
	cut, found := t.literal(whole, len(sent.Text), said)
	if !found || !strings.HasPrefix(whole.Text, sent.Text) {
		r, err := t.endingAfter(sent, values, tools, reply)
		if err != nil {
			return Bridge{}, err
		}
		cut, b.Rewrites = r.end, !r.follows
		if !strings.HasPrefix(whole.Text, r.upTo()) {
			cut, b.Rewrites = t.cutBySource(whole, reply), true
		}
	}
	a, ok := t.addedAt(whole, cut)
	b.IDs = t.encode(ids, whole, cut, len(whole.Text))
	if !ok || b.IDs[0] != a.ID {
		// There is no added token at the cut, so the tokenizer could merge text across
		// it. The ids would then differ from an encoding of the whole text.
		b.Rewrites = true
		return b, nil
	}
	if t.turns.drops(last, a) {
		b.IDs = slices.Delete(b.IDs, 0, 1)
	}
	return b, nil
}
