package method

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	contexts "focus/context"
	"focus/internal/blame"
	"focus/internal/chatapi"
	"focus/rollout"
)

const (
	// maxQuestions ends a call that asks in an endless loop. Its time limit does not, because that starts again with each answer.
	maxQuestions = 1024
	// otherModelTokens is the default limit of another model's reply.
	otherModelTokens = 2048
)

// question is a call of c.ask.
type question struct {
	Messages  []item
	MaxTokens int `json:"max_tokens"`
	Train     bool
	Model     string
}

// answer is its reply, unless NoRoom says why there is none.
type answer struct {
	Text      string `json:"text"`
	Reasoning string `json:"reasoning"`
	Truncated bool   `json:"truncated"`
	NoRoom    string `json:"no_room,omitempty"`
}

// ask answers the call of c.ask in a line.
func (v *visit) ask(ctx context.Context, need json.RawMessage, line string) (answer, error) {
	line += ": c.ask"
	var q question
	if err := json.Unmarshal(need, &q); err != nil {
		return answer{}, v.badValueAt(line, err)
	}
	v.questions++
	asked, err := v.resolve(q.Messages)
	if err == nil {
		err = v.checkQuestion(q, asked)
	}
	switch {
	case err != nil:
		return answer{}, v.badValueAt(line, err)
	case v.input.Rehearsal:
		return v.makeUpAnswer(q, asked, line)
	case q.Model != "":
		return v.askOther(ctx, q, asked, line)
	}
	before := len(v.turns)
	v.turns, err = v.c.Ask(ctx, v.turns, contexts.Question{Messages: asked.messages, MaxTokens: q.MaxTokens, Untrained: !q.Train})
	if full, ok := errors.AsType[*contexts.IncompleteError](err); ok && len(v.turns) == before {
		return answer{NoRoom: full.Reasons[0]}, nil
	}
	if err != nil {
		return answer{}, v.blameRefusal(line, err)
	}
	t := v.turns[before]
	return answer{Text: t.Reply.Content, Reasoning: t.Reply.Reasoning, Truncated: t.Finish == rollout.FinishLength}, nil
}

func (v *visit) checkQuestion(q question, asked *conversation) error {
	switch {
	case v.questions > maxQuestions:
		return fmt.Errorf("one call may ask at most %d times: give its loop an end", maxQuestions)
	case asked.openIDs != nil:
		return errors.New("a message has `ids`, which only the result of compact can have: use c.open_text")
	case q.Model == "" && v.input.Tool != nil:
		return errors.New("a tool cannot ask the policy: note the wish in c.state, and ask in `compact`")
	case q.Model != "" && v.models[q.Model] == nil:
		return fmt.Errorf("the job has no model %q: add it to the key `models` of this manager, as in models: {NAME: {url: …}}", q.Model)
	}
	return nil
}

// otherModel is one of the key models.
type otherModel struct {
	client *chatapi.Client
	// id names it in the log. It has the address only if the job names no model.
	id string

	mu     sync.Mutex
	probed bool
}

func (m *manager) openModels(all map[string]chatapi.Config) error {
	m.models = map[string]*otherModel{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c := all[name]
		client, err := chatapi.New(c)
		if err != nil {
			return fmt.Errorf("models.%s: %w", name, err)
		}
		m.job.closers = append(m.job.closers, client.Close)
		m.models[name] = &otherModel{client: client, id: fmt.Sprintln("model", name, cmp.Or(c.Model, client.Name), c.ExtraBody)}
	}
	return nil
}

// probe finds a wrong address, key or name. After it has worked, it does nothing.
func (o *otherModel) probe(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.probed {
		return nil
	}
	err := o.client.Probe(ctx, samplingOf(question{}, 0))
	o.probed = err == nil
	return err
}

func samplingOf(q question, seed int64) rollout.SamplingParams {
	return rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: cmp.Or(q.MaxTokens, otherModelTokens), Seed: seed}
}

// askOther returns the reply of another model, from the log if that has it.
func (v *visit) askOther(ctx context.Context, q question, asked *conversation, line string) (a answer, err error) {
	model := v.models[q.Model]
	sampling := samplingOf(q, rollout.DeriveSeed("model", strconv.FormatInt(v.seed, 10), strconv.Itoa(v.questions)))
	request, _ := json.Marshal([]any{forPython(asked.messages), sampling.MaxTokens, sampling.Seed}) // texts and numbers can always be written
	key := v.log.OtherModelKey(model.id, digestOf(request))
	if v.log.Get(key, &a) {
		return a, nil
	}
	if err := model.probe(ctx); err != nil {
		if blame.Of(err) != blame.Job {
			err = blame.Mark(blame.Gone, err) // a probe is the same for all rollouts, so the job waits for the server
		}
		return a, fmt.Errorf("%s: models.%s: %w", line, q.Model, err)
	}
	reply, err := model.client.Ask(ctx, chatapi.Request{Messages: asked.messages, Sampling: sampling, PromptTokens: len(request) / 4})
	if err != nil {
		return a, fmt.Errorf("%s: models.%s: %w", line, q.Model, err)
	}
	a = answer{Text: reply.Message.Content, Reasoning: reply.Message.Reasoning, Truncated: reply.Cut}
	// A server without a parser for reasoning leaves it in the text.
	if rest, thinks := strings.CutPrefix(strings.TrimSpace(a.Text), "<think>"); thinks {
		reasoning, text, _ := strings.Cut(rest, "</think>")
		a.Reasoning, a.Text = strings.TrimSpace(reasoning), strings.TrimSpace(text)
	}
	v.log.Put(key, a)
	return a, nil
}
