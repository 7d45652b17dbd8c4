package method

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// otherModel is a chat API under the key `models`, which a context manager can ask in place of the policy.
type otherModel struct {
	client *chatapi.Client
	// id identifies the model in the log. It contains the server's address only if the job gives no model name.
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

// probe sends a test request, to find a wrong address, API key or model name. After one success it does nothing.
func (o *otherModel) probe(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.probed {
		return nil
	}
	err := o.client.Probe(ctx, samplingOf(0, 0))
	o.probed = err == nil
	return err
}

func samplingOf(maxTokens int, seed int64) rollout.SamplingParams {
	return rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: maxTokens, Seed: seed}
}

// askOther returns the reply of a model under the key `models` to a question. It takes the reply from the log if
// possible.
func (v *managerCall) askOther(ctx context.Context, q *thread) (a answer, err error) {
	model := v.models[q.Model]
	sampling := samplingOf(q.MaxTokens, rollout.DeriveSeed("model", strconv.FormatInt(v.seed, 10), strconv.Itoa(v.questions)))
	request, _ := json.Marshal([]any{forPython(q.messages), sampling.MaxTokens, sampling.Seed}) // texts and numbers can always be written
	key := v.log.OtherModelKey(model.id, digestOf(request))
	if v.log.Get(key, &a) {
		return a, nil
	}
	if err := model.probe(ctx); err != nil {
		if blame.Of(err) != blame.Job {
			err = blame.Mark(blame.Gone, err) // a failed probe is no fault of one rollout, so the job waits for the server
		}
		return a, fmt.Errorf("%s: models.%s: %w", q.line, q.Model, err)
	}
	reply, err := model.client.Ask(ctx, chatapi.Request{Messages: q.messages, Sampling: sampling, PromptTokens: len(request) / 4})
	if err != nil {
		return a, fmt.Errorf("%s: models.%s: %w", q.line, q.Model, err)
	}
	a = answer{Text: reply.Message.Content, Reasoning: reply.Message.Reasoning, Truncated: reply.Cut}
	// A server without a reasoning parser leaves the <think> block in the text of the reply.
	if rest, thinks := strings.CutPrefix(strings.TrimSpace(a.Text), "<think>"); thinks {
		reasoning, text, _ := strings.Cut(rest, "</think>")
		a.Reasoning, a.Text = strings.TrimSpace(reasoning), strings.TrimSpace(text)
	}
	v.log.Put(key, a)
	return a, nil
}
