package method

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/python"
)

func (b *managerBench) hasWarned(t *testing.T, want, source string) {
	t.Helper()
	if want == "" {
		assert.NotContains(t, b.notices.String(), "warning", source)
	} else {
		assert.Regexp(t, "warning: .*"+want, b.notices.String(), source)
	}
	b.notices.Reset()
}

func TestNoPartOfAManagerIsIgnoredInSilence(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const (
		plain   = "\nclass A:\n    def compact(self, c): "
		derived = "\nclass A(ContextManager):\n    def compact(self, c): "
	)
	for _, c := range []struct{ source, warning string }{
		{"\ndef compact(c): c.messages = c.seed", "Return c.messages"},
		{"\ndef compact(c): del c.messages[2:]", "Return c.messages"},
		{"\ndef compact(c): c.last_turns(1), c.messages", ""},
		{"\ndef compact(c): c.open_ids", "kind: segments"},
		{"\ndef compact(c): pass\ndef should_compact(c): pass", "never calls `should_compact`"},
		{"\ndef compact(c): should_compact(c)\ndef should_compact(c): pass", ""},
		{plain + "pass\n    def should_compact(self, c): pass", "never calls `should_compact`"},
		{plain + "self.should_compact(c)\n    def should_compact(self, c): pass", ""},
		{plain + "pass\n    def __init__(self): self.max_tokens = 99", "reads `max_tokens` only from"},
		{plain + "pass\n    final_answer = False", "reads `final_answer` only from"},
		{plain + "c.tokens > self.max_tokens\n    max_tokens = 99", ""},
		{derived + "c.tokens > self.max_tokens\n    max_tokens = 99", "cuts each reply of the model at 99"},
		{derived + "pass\n    max_tokens = 99", ""},
		{plain + "self.clear()\n    def clear(self): 'Clear.'", "name it `_clear`"},
		{plain + "c.state.clear()\n    def clear(self): 'Clear.'", ""},
		{plain + "pass\n    def clear(self, c): pass", "`clear` is no tool"},
	} {
		m := b.load(t, c.source)
		WarnOfOpenReplies(m)
		reading{}.play(t, m)
		b.hasWarned(t, c.warning, c.source)
	}
}

func TestADeclarationDecidesWhetherAManagerActsInsideReplies(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	cut := contexts.Segments{Tokens: 4}
	const (
		hidden    = "note(len(getattr(c, 'OPEN_IDS'.lower())))"
		mentioned = "\ndef compact(c): note(c.turn and os.open_text)"
	)
	for _, c := range []struct{ source, noted, warning string }{
		{"\nreads_open_reply = True\ndef compact(c): " + hidden, "0; 4", ""},
		{"\nreads_open_reply = False\nclass A:\n    reads_open_reply = True\n    def compact(self, c): " + hidden, "0; 4", ""},
		{mentioned, "0; 0", "reads_open_reply = True"},
		{mentioned + "\ncompact.reads_open_reply = False", "0", ""},
	} {
		m := b.load(t, c.source)
		list, err := contexts.Combine(cut, m)
		require.NoError(t, err)
		WarnOfOpenReplies(list)
		reading{replies: []string{"012345"}}.play(t, cut, m)
		assert.Equal(t, c.noted, b.noted(t), c.source)
		b.hasWarned(t, c.warning, c.source)
	}
	_, err := b.tryLoad(t, mentioned+"\nreads_open_reply = 'no'", ManagerConfig{})
	assert.ErrorContains(t, err, "must be True or False")
}
