package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const (
	askForNotes = "WRITE NOTES"
	usualNotes  = "The key is in the shed."
	// foldAbove is the length of a prompt above which the managers of these tests fold. About four pages fit.
	foldAbove = 2000
)

func page(n int) string { return fmt.Sprintf("Page %d. %s", n, strings.Repeat("lorem ipsum ", 32)) }

// summarizer returns the manager summarize with the limits of these tests.
func summarizer(t testing.TB, c contexts.SummarizeConfig) contexts.Manager {
	c.MaxPromptTokens = cmp.Or(c.MaxPromptTokens, foldAbove)
	c.MaxReplyTokens = 400
	c.Instruction = askForNotes
	m, err := contexts.NewSummarize(c)
	require.NoError(t, err)
	return m
}

// restart is a user's manager that keeps nothing but the task and the notes.
type restart struct{ contexts.Base }

func (restart) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	notes, err := c.AskOne(ctx, contexts.Question{Messages: append(c.Messages, rollout.User(askForNotes)), MaxTokens: 100})
	if err != nil {
		return contexts.Result{}, err
	}
	return contexts.Result{Messages: append(c.Seed, rollout.User(notes.Reply.Content))}, nil
}

func newRestart() restart {
	return restart{contexts.Base{Trigger: contexts.PromptTokens{Max: foldAbove}}}
}

// reader is a model that writes these notes when it is asked for any, answers a QUESTION, and otherwise calls f.
func reader(notes string) scripted.Script {
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		text := c.Text()
		switch {
		case strings.Contains(text, askForNotes):
			return replyIDs(notes), nil
		case strings.Contains(text, "QUESTION"):
			return replyIDs("Done."), nil
		}
		return replyIDs(call("{}")), nil
	}
}

// openFolded returns a rig whose model is a [reader].
func openFolded(t *testing.T, m contexts.Manager, setups ...setup) *rig {
	c := append(setups, setup{})[0]
	c.Context = m
	c.window = cmp.Or(c.window, 4000)
	r := open(t, c)
	r.willRun(reader(usualNotes))
	return r
}

// answerTo sends a request that must succeed, and returns the answer.
func (r *rig) answerTo(path string, request obj) gjson.Result {
	r.Helper()
	status, answer := post(r.Context(), r.session, path, request)
	require.Equal(r, http.StatusOK, status, answer)
	return gjson.Parse(answer)
}

// readPage asks with a history, and returns it with the reply and the page as its result.
func (r *rig) readPage(history []obj, n int) []obj {
	r.Helper()
	reply := messageOf(r.answerTo(chatPath, body(history...)).Raw)
	return append(history[:len(history):len(history)], reply, result(reply, 0, page(n)))
}

// readPages returns the history of a program that has only appended so many pages.
func (r *rig) readPages(n int) []obj {
	r.Helper()
	history := []obj{user("Solve it.")}
	for i := range n {
		history = r.readPage(history, i)
	}
	return history
}

// foldTurns returns the turns that the context manager has sampled.
func (f finished) foldTurns() (turns []*rollout.Turn) {
	for t := range f.Turns() {
		if t.Fold != nil {
			turns = append(turns, t)
		}
	}
	return turns
}

// observed returns the texts of the observations that rewards read.
func observed(s rollout.State) (texts []string) {
	for _, reply := range s.Episode().Main().Replies {
		for _, m := range reply.Observations {
			texts = append(texts, m.Content)
		}
	}
	return texts
}

func pages(n int) (texts []string) {
	for i := range n {
		texts = append(texts, page(i))
	}
	return texts
}

func textOfIDs(ids []rollout.TokenID) string {
	return scripted.Call{Prompt: policy.Prompt{Tokens: rollout.Tokens{}.Append(ids...)}}.Text()
}
