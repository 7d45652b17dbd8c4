package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/dataset"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

type obj = map[string]any

// rig is a session over a scripted policy, which records what it was sent. It has no listener: its requests go
// straight to the handler, so it also works under synctest.
type rig struct {
	*testing.T
	gateway *Gateway
	model   *Model
	session *Session
	policy  *scripted.Policy

	mu     sync.Mutex
	script scripted.Script
	// promptBySeed has the ids of each prompt that the policy got, and lastPrompt the text of the last one.
	promptBySeed map[int64]rollout.Tokens
	lastPrompt   string
}

// setup configures a rig. Its zero value has limits that no test reaches.
type setup struct {
	agent.Config
	Rules
	window int
	// abilities changes what the policy says about itself.
	abilities func(*policy.Abilities)
	// templateRefuses reports whether the chat template refuses a history.
	templateRefuses func([]rollout.Message) bool
}

// alteredPolicy is a scripted policy with the changes of a setup.
type alteredPolicy struct {
	*scripted.Policy
	setup setup
}

func (p alteredPolicy) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	if p.setup.abilities != nil {
		p.setup.abilities(&a)
	}
	return a
}

func (p alteredPolicy) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if p.setup.templateRefuses != nil && p.setup.templateRefuses(messages) {
		return policy.Prompt{}, &policy.TemplateError{Err: errors.New("no such history")}
	}
	return p.Policy.Prepare(messages, tools)
}

// open returns a rig with an open session. It takes at most one setup.
func open(t *testing.T, setups ...setup) *rig {
	c := append(setups, setup{})[0]
	r := &rig{T: t, gateway: &Gateway{secret: []byte("secret")}, promptBySeed: map[int64]rollout.Tokens{}}
	r.willSay("")
	r.policy = scripted.NewWindow(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		r.mu.Lock()
		r.promptBySeed[call.Sampling.Seed] = call.Prompt.Tokens
		r.lastPrompt = call.Text()
		script := r.script
		r.mu.Unlock()
		return script(ctx, call)
	}, cmp.Or(c.window, 1<<16))
	c.Policy = alteredPolicy{r.policy, c}
	c.MaxSteps = cmp.Or(c.MaxSteps, 100)
	var err error
	r.model, err = NewModel(c.Config, c.Rules)
	require.NoError(t, err)
	r.session = r.newSession("task")
	return r
}

func (r *rig) newSession(task rollout.TaskID) *Session {
	return r.gateway.Open(r.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: task}, Branch: "0"})
}

// replyIDs returns the ids of a reply that the model ends itself.
func replyIDs(text string) []rollout.TokenID { return append(scripted.Encode(text), scripted.IMEnd) }

// willRun lets a script answer the next requests.
func (r *rig) willRun(script scripted.Script) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.script = script
}

// willSay lets the policy answer the next requests with a text.
func (r *rig) willSay(text string) {
	r.willRun(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return replyIDs(text), nil })
}

// prompt returns the text of the last prompt.
func (r *rig) prompt() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastPrompt
}

const chatPath = "/v1/chat/completions"

// serve hands a request to the gateway, and returns when the handler has. header has names and values in turn.
func serve(ctx context.Context, w http.ResponseWriter, s *Session, path string, body any, header ...string) {
	data, ok := body.([]byte)
	if !ok {
		data, _ = json.Marshal(body)
	}
	req := httptest.NewRequestWithContext(ctx, http.MethodPost, s.Path()+path, bytes.NewReader(data))
	req.Header.Set("Authorization", "Bearer "+s.Key())
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	s.gateway.route(w, req, "")
}

// post sends a request, and returns the status and the body of the answer.
func post(ctx context.Context, s *Session, path string, body any, header ...string) (int, string) {
	w := httptest.NewRecorder()
	serve(ctx, w, s, path, body, header...)
	return w.Code, w.Body.String()
}

// brokenConnection takes only so many bytes.
type brokenConnection struct {
	*httptest.ResponseRecorder
	capacity int
}

func (b brokenConnection) Write(p []byte) (int, error) {
	if len(p) > b.capacity {
		return b.capacity, errors.New("broken pipe")
	}
	return len(p), nil
}

// named returns the header with which Claude Code names a subagent.
func named(agent string) []string { return []string{"X-Claude-Code-Agent-Id", agent} }

// compaction is the header with which Codex declares a compaction, and retry that of an SDK's second attempt.
var (
	compaction = []string{"X-Codex-Turn-Metadata", `{"request_kind":"compaction"}`}
	retry      = []string{"X-Stainless-Retry-Count", "1"}
)

func tool(name string) obj {
	return obj{"type": "function", "function": obj{"name": name, "parameters": obj{"type": "object"}}}
}

// body returns a request of Chat Completions that offers the tools f and g.
func body(messages ...obj) obj {
	return obj{"messages": messages, "tools": []obj{tool("f"), tool("g")}}
}

func bodyWithoutTools(messages ...obj) obj { return obj{"messages": messages} }

// with returns a copy of o in which a key has a value.
func with(o obj, key string, value any) obj {
	out := maps.Clone(o)
	out[key] = value
	return out
}

func user(text any) obj      { return obj{"role": "user", "content": text} }
func system(text any) obj    { return obj{"role": "system", "content": text} }
func assistant(text any) obj { return obj{"role": "assistant", "content": text} }

// call returns the text with which the model calls the tool f.
func call(arguments string) string {
	return "<tool_call>\n{\"name\": \"f\", \"arguments\": " + arguments + "}\n</tool_call>"
}

func callOf(reply obj, i int) obj { return reply["tool_calls"].([]any)[i].(obj) }

// result returns the message with the result of call i of a reply.
func result(reply obj, i int, text string) obj {
	return obj{"role": "tool", "tool_call_id": callOf(reply, i)["id"], "content": text}
}

func messageOf(answer string) obj {
	m, _ := gjson.Get(answer, "choices.0.message").Value().(obj)
	return m
}

// ask sends a request to which the policy says a text, and returns the message that the program gets.
func (r *rig) ask(text string, request obj, header ...string) obj {
	r.Helper()
	r.willSay(text)
	status, answer := post(r.Context(), r.session, chatPath, request, header...)
	require.Equal(r, http.StatusOK, status, answer)
	return messageOf(answer)
}

// chat is like ask for a request with the usual tools and no header.
func (r *rig) chat(text string, messages ...obj) obj {
	r.Helper()
	return r.ask(text, body(messages...))
}

// askAndLose is like ask, but the connection breaks before the reply.
func (r *rig) askAndLose(text string, request obj, header ...string) {
	r.willSay(text)
	serve(r.Context(), brokenConnection{httptest.NewRecorder(), 0}, r.session, chatPath, request, header...)
}

// openRequest is a request whose handler runs in the background.
type openRequest struct {
	// leave closes the connection of the client.
	leave context.CancelFunc
	// done is closed when the handler has returned. Then response is complete.
	done     chan struct{}
	response *httptest.ResponseRecorder
	text     chan string
}

// send sends a request in the background.
func (r *rig) send(request obj, header ...string) *openRequest {
	ctx, leave := context.WithCancel(r.Context())
	o := &openRequest{leave: leave, done: make(chan struct{}), response: httptest.NewRecorder()}
	go func() {
		defer close(o.done)
		serve(ctx, o.response, r.session, chatPath, request, header...)
	}()
	return o
}

// start sends a request in the background, and returns when the policy has it. The policy waits for [openRequest.reply].
func (r *rig) start(request obj, header ...string) *openRequest {
	arrived := make(chan struct{})
	texts := make(chan string, 1)
	r.willRun(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
		close(arrived)
		select {
		case text := <-texts:
			return replyIDs(text), nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	o := r.send(request, header...)
	o.text = texts
	select {
	case <-arrived:
	case <-o.done:
		r.Fatalf("the request did not reach the policy: %s", o.response.Body)
	}
	return o
}

// reply lets the policy say a text, and returns the message that the program gets.
func (o *openRequest) reply(text string) obj {
	o.text <- text
	<-o.done
	return messageOf(o.response.Body.String())
}

// status waits for the answer, and returns its status.
func (o *openRequest) status() int {
	<-o.done
	return o.response.Code
}

// finished is a rollout that has ended, with its rows.
type finished struct {
	rollout.State
	samples []*dataset.Sample
}

// end finishes the session of a program that has ended by itself.
func (r *rig) end() finished {
	r.Helper()
	return r.endWith(rollout.StopAnswered, nil)
}

// endWith finishes the session. It checks that each row has the ids that the policy was sent, and that each
// sampled id is in one row or counted.
func (r *rig) endWith(stop rollout.StopReason, failure *rollout.Failure) finished {
	r.Helper()
	s, err := r.session.Finish(stop, failure)
	require.NoError(r, err)
	s.Settled = &rollout.Transition{Done: true, Outcome: new(1.0)}
	f := finished{s, buildRows(r.T, s).Samples}
	trained := 0
	seeds := map[int64]bool{}
	for _, sample := range f.samples {
		for _, t := range sample.Info.Turns {
			require.Equal(r, r.promptBySeed[t.Seed].Slice(), sample.TokenIDs[:t.At])
			require.False(r, seeds[t.Seed], "a turn is in two rows")
			seeds[t.Seed] = true
		}
		require.Equal(r, f.firstTurnOf(sample).Unused() != "", sample.Unused())
		for _, mask := range sample.LossMask {
			trained += int(mask)
		}
	}
	require.Len(r, seeds, int(r.policy.Calls())-s.Counts["cancelled"])
	require.Equal(r, s.Counts["tokens.trained"], trained)
	require.Equal(r, s.Generated(), trained+s.Counts["tokens.superseded"]+s.Counts["tokens.undelivered"])
	require.Len(r, f.samples, s.Counts["rows"])
	return f
}

// buildRows returns the rows of a rollout whose edges end at the states.
func buildRows(t *testing.T, states ...rollout.State) dataset.Rows {
	t.Helper()
	tree := dataset.Tree{ID: "tree", Group: "group", Task: states[0].Task, Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}}}
	for i, s := range states {
		tree.Nodes = append(tree.Nodes, dataset.Checkpoint{Parent: int32(i), State: s, Rollout: "rollout"})
	}
	rows, err := dataset.Build(tree)
	require.NoError(t, err)
	return rows
}

// requireWritable fails unless the writer of datasets, which checks each row, takes the rows.
func requireWritable(t *testing.T, rows dataset.Rows) {
	t.Helper()
	w, err := dataset.Create(dataset.Config{Dir: t.TempDir(), Metadata: dataset.Metadata{RunID: "run"}})
	require.NoError(t, err)
	require.NoError(t, w.Write(rows))
	require.NoError(t, w.Close())
}

// row describes a row of the dataset.
type row struct {
	// agent is empty for the main agent.
	agent string
	turns int
	fold  bool
	// notTrained says why the row is not valid.
	notTrained string
}

// Rows that many tests expect. Those that are not trained are of the main agent.
var (
	foldRow        = row{turns: 1, fold: true}
	supersededRow  = row{turns: 1, notTrained: "superseded"}
	undeliveredRow = row{turns: 1, notTrained: "undelivered"}
)

// mainRow is a trained row of the main agent with so many turns.
func mainRow(turns int) row { return row{turns: turns} }

// subagentRow is a trained row of another agent with so many turns.
func subagentRow(agent string, turns int) row { return row{agent: agent, turns: turns} }

// rows describes the rows of the rollout, in their order.
func (f finished) rows() []row {
	var rows []row
	for _, sample := range f.samples {
		rows = append(rows, row{
			agent:      sample.Agent,
			turns:      len(sample.Info.Turns),
			fold:       sample.Kind == dataset.KindFold,
			notTrained: sample.Info.Invalid,
		})
	}
	return rows
}

func (f finished) firstTurnOf(sample *dataset.Sample) *rollout.Turn {
	return slices.Collect(f.Turns())[sample.Info.Turns[0].Turn]
}

// answer returns the last reply of the conversation that rewards read.
func (f finished) answer() string {
	return strings.TrimSpace(f.Messages.At(f.Messages.Len() - 1).Content)
}
