package foldcheck

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// notesOf plays a look-up of the order of an item, and then a fold with this reply.
func notesOf(t *testing.T, m contexts.Manager, item, reply string) []Notes {
	order := map[string][2]string{"kettle": {"237", "K682"}, "lamp": {"967", "K921"}}[item]
	open := func(context.Context, rollout.Task) (int, []rollout.Message, error) {
		return 0, []rollout.Message{rollout.User("Look up order " + order[0] + ". Then look up its customer, and tell me their city.")}, nil
	}
	get := func(context.Context, env.Call[int], map[string]int) (string, error) {
		return fmt.Sprintf(`{"item": %q, "status": "shipped", "customer_id": %q}`, item, order[1]), nil
	}
	schema := rollout.ToolSchema{Name: "get_order", Parameters: json.RawMessage(`{"type":"object","properties":{"order_id":{"type":"integer"}}}`)}
	answer := func(int, string) float64 { return 1 } // so the fold may take the last step
	shop, err := env.NewToolEnv(env.ToolConfig[int]{Name: "shop", Open: open, Answer: answer, Tools: []env.Tool[int]{env.ReadTool(schema, get)}})
	require.NoError(t, err)
	replies := []string{"<tool_call>\n" + `{"name": "get_order", "arguments": {"order_id": ` + order[0] + "}}\n</tool_call>", reply, "Rome"}
	model := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		ids := scripted.Encode(replies[0])
		replies = replies[1:]
		return append(ids, scripted.IMEnd), nil
	})
	config := agent.Config{Policy: model, Env: shop, Context: m, MaxSteps: 2, MaxFoldFailures: 1}
	config.ForceFolds = true // a guided fold would wait for a second turn
	a, err := agent.New(config)
	require.NoError(t, err)
	path, err := a.Play(t.Context(), agent.Expansion{Task: rollout.Task{ID: "task"}})
	require.NoError(t, err)
	return Of(&path[len(path)-1].State, model.Abilities().Decode, a.Tools(rollout.State{})).Notes
}

func faultOf(t *testing.T, m contexts.Manager, item, reply string) Fault {
	notes := notesOf(t, m, item, reply)
	require.Len(t, notes, 1)
	return notes[0].Fault
}

func summarizing(t *testing.T, c contexts.SummarizeConfig) contexts.Manager {
	c.Trigger = contexts.Turns{}
	c.MaxReplyTokens = 640
	m, err := contexts.NewSummarize(c)
	require.NoError(t, err)
	return m
}

// The file has all replies of granite-4.0-350m to the default requests in two runs. Its faults are model-labelled.
// Most replies without one are poor too, in ways that the check does not find.
func TestNotesOfARealModel(t *testing.T) {
	recorded, err := os.ReadFile("testdata/granite.jsonl")
	require.NoError(t, err)
	for line := range strings.Lines(string(recorded)) {
		c := gjson.Parse(line)
		m := summarizing(t, contexts.SummarizeConfig{InPlace: c.Get("in_place").Bool()})
		reply := strings.ReplaceAll(c.Get("reply").Str, "64 tokens", "640 tokens") // here a token is a byte
		assert.Equal(t, Fault(c.Get("fault").Str), faultOf(t, m, c.Get("item").Str, reply), line)
	}
}

func TestNotesWithAFactAreNotBad(t *testing.T) {
	const echo = "Later you will see nothing but these notes and will take every word of them as fact. "
	for _, reply := range []string{
		"K682",
		echo + "K682",
		echo + "Item: kettle. Status: shipped.",
		"I'm sorry, I only know the customer K682.",
		"Sorry. Item: kettle. Status: shipped.",
		"[assistant]\ncalls get_order {\"order_id\": 237}\n\n[tool get_order]\n" + `{"item": "kettle", "status": "shipped", "customer_id": "K682"}`,
	} {
		assert.Empty(t, faultOf(t, summarizing(t, contexts.SummarizeConfig{}), "kettle", reply), reply)
	}
}

func TestGuidedNotes(t *testing.T) {
	for reply, want := range map[string]Fault{"": Empty, "\n-": Empty, " customer K682": ""} {
		assert.Equal(t, want, faultOf(t, summarizing(t, contexts.SummarizeConfig{Guided: true}), "kettle", reply), reply)
	}
}

// asking is a manager in Go that uses its reply unchecked.
type asking struct {
	contexts.Base
	request, begin string
}

func (m asking) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	q := contexts.Question{Messages: append(c.Messages, rollout.User(m.request)), Begin: m.begin}
	turns, err := c.Ask(ctx, nil, q)
	if err != nil {
		return contexts.Result{}, err
	}
	return contexts.Result{Messages: append(c.Seed, rollout.User(turns[0].Reply.Content)), Turns: turns, State: c.State}, nil
}

func TestAManagerInGo(t *testing.T) {
	const begin, sentence = "So far I have found these facts:\n-", "The mill stands by the river."
	document := sentence
	for i := range instructionWords {
		document += fmt.Sprint(" w", i)
	}
	for name, c := range map[string]struct {
		request, begin, reply string
		want                  Fault
	}{
		"an empty message":         {"Sum up.", "", "", Empty},
		"only the given words":     {"Sum up.", begin, "", Empty},
		"given after reasoning":    {"Sum up.", "<think>\n</think>\n\n" + begin, "", Empty},
		"an empty list":            {"Sum up.", begin, "\n-", Empty},
		"a fact after them":        {"Begin with: " + begin, begin, " kettle", ""},
		"a copy of a request":      {sentence, "", sentence, Echo},
		"a copy from a document":   {document, "", sentence, ""},
		"a word from the question": {"Say yes or no.", "", "yes", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := asking{contexts.Base{Trigger: contexts.Turns{}}, c.request, c.begin}
			assert.Equal(t, c.want, faultOf(t, m, "kettle", c.reply))
		})
	}
}

// failing ends its fold after one reply, as Ask does if the next question has no room.
type failing struct {
	asking
	truncated bool
}

func (m failing) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	res, err := m.asking.Compact(ctx, c)
	if err != nil {
		return res, err
	}
	return contexts.Result{}, &contexts.IncompleteError{Turns: res.Turns, Truncated: m.truncated}
}

func TestALimitDoesNotMakeEarlierNotesBad(t *testing.T) {
	m := failing{Trigger: contexts.Turns{}, request: "Sum up."}
	assert.Equal(t, Rejected, faultOf(t, m, "kettle", "K682"))
	m.truncated = true
	assert.Empty(t, notesOf(t, m, "kettle", "K682"))
}

func TestACopyOfTheLastNotesDoesNotReadTheWholeRollout(t *testing.T) {
	const notes, results = "The mill stands by the river.", 1000
	c := check{state: &rollout.State{}, said: map[string]bool{}, lastNoted: notes}
	for i := range results {
		c.remember(rollout.User(fmt.Sprint("result ", i)))
	}
	asked := &rollout.FoldConversation{Messages: []rollout.Message{{Role: rollout.RoleTool}}, Contents: [][]string{{notes}}}
	assert.False(t, c.isEcho(notes, asked))
	assert.Nil(t, c.material.words)
}

func TestCopiesFromTheRowReadItOnce(t *testing.T) {
	const notes, pages = "The mill stands by the river.", 1000
	row := `["` + strings.Repeat(`A page.", "`, pages) + notes + `"]`
	c := check{state: &rollout.State{}, material: material{row: []byte(row)}}
	asked := &rollout.FoldConversation{Messages: []rollout.Message{{Role: rollout.RoleUser}}, Contents: [][]string{{notes}}}
	// AllocsPerRun does not count its first call.
	allocations := testing.AllocsPerRun(1, func() { assert.False(t, c.isEcho(notes, asked)) })
	assert.Less(t, int(allocations), pages)
}
