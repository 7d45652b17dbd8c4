package render

import (
	"slices"
	"strings"

	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// dropInner removes stop ids that occur inside a reply, before its tool call. With them
// the model could never write the call. At least one stop id always stays.
func (t *Template) dropInner(p *turns, call rollout.ToolCall, tools jinja.Value) {
	values := t.values([]adapted{{rollout.User(saidUser), 0}, {asks("", t.limits.emptyBesideCalls, call), 1}})
	sent, errSent := t.render(values[:1], tools, true)
	out, err := t.render(values, tools, false)
	at := strings.Index(out.Text, saidFirst)
	if errSent != nil || err != nil || at < 0 || !strings.HasPrefix(out.Text, sent.Text) {
		return
	}
	for _, a := range t.specials(out, len(sent.Text), at) {
		if i := slices.Index(p.stops, a.ID); i >= 0 && len(p.stops) > 1 {
			p.stops = slices.Delete(p.stops, i, i+1)
		}
	}
}
