package weights

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tidwall/gjson"

	"focus/policy/tinylm"
	"focus/rollout"
)

// prediction is a server's most likely token after a prefix of a fixed text, with its logprob. The check of new weights
// uses predictions and not the logprobs of a prompt: on a CPU, a busy vLLM with --enable-lora dies of a request for
// those. Predictions also go through the prefix cache.
type prediction struct {
	id      rollout.TokenID
	logprob float64
}

func (u *Update) prefixes() (all [][]rollout.TokenID) {
	for n := len(u.Text); n > 0; n -= 6 {
		all = append(all, slices.Clip(u.Text[:n]))
	}
	return all
}

func isValidLogprob(logprob float64) bool { return logprob > -9999 && logprob < 1e-3 }

// predictions asks one rank for its most likely token after each prefix of the fixed text.
func (k *rank) predictions(ctx context.Context) (all []prediction, err error) {
	r := k.replica
	prefixes := r.update.prefixes()
	route, pairs := "/v1/completions", "choices.#.[logprobs.token_logprobs.0,token_ids.0]"
	request := object{"model": r.model, "prompt": prefixes, "max_tokens": 1, "temperature": 0, "repetition_penalty": 1, "logprobs": 0, "return_token_ids": true}
	if r.sglang() {
		route, pairs = "/generate", "#.meta_info.output_token_logprobs.0"
		request = object{"input_ids": prefixes, "return_logprob": true, "sampling_params": object{"max_new_tokens": 1, "temperature": 0}}
	}
	if r.update.salt != "" {
		request["cache_salt"] = r.update.salt
	}
	answer, err := k.sample(ctx, route, request)
	if err != nil {
		return nil, err
	}
	for _, pair := range answer.Get(pairs).Array() {
		if logprob, id := pair.Get("0"), pair.Get("1"); logprob.Type == gjson.Number && id.Type == gjson.Number && isValidLogprob(logprob.Num) {
			all = append(all, prediction{rollout.TokenID(id.Int()), logprob.Num})
		}
	}
	if len(all) != len(prefixes) {
		return nil, errors.New("it gives a fixed text no finite logprobs")
	}
	return all, nil
}

// meanDifference returns the mean absolute difference between the logprobs of two lists of predictions. It ignores the
// ids: if rounding changes the most likely id, the highest logprob hardly changes.
func meanDifference(a, b []prediction) (mean float64) {
	for i := range a {
		mean += math.Abs(a[i].logprob-b[i].logprob) / float64(len(a))
	}
	return mean
}

func logprobsOf(all []prediction) []float64 {
	logprobs := make([]float64, len(all))
	for i, one := range all {
		logprobs[i] = one.logprob
	}
	return logprobs
}

// maxReference is the size in bytes of the largest checkpoint that focus runs in its local engine to check the servers.
const maxReference = 1 << 30

// reference loads the checkpoint into the local engine, with which the servers are compared. It returns nil if that
// engine cannot run the checkpoint, or if a reload can compare its servers with the last update.
func (u *Update) reference(ctx context.Context) (*tinylm.Engine, error) {
	if u.Text == nil || u.expected != nil || u.Checkpoint.Adapter || u.Checkpoint.Bytes > maxReference {
		return nil, nil
	}
	m, err := tinylm.Load(u.Checkpoint.Folder)
	if err != nil {
		return nil, nil
	}
	engine, err := tinylm.NewEngine(m, tinylm.Options{})
	if err != nil {
		return nil, err
	}
	scores, err := engine.Score(ctx, u.Text)
	if err == nil && !isValidLogprob(float64(scores[len(scores)-1])) {
		err = errors.New("its logprobs are not finite: the training has diverged")
	}
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", u.Checkpoint.Folder, errors.Join(err, engine.Close()))
	}
	return engine, nil
}

// rescore returns a server's predictions with the logprobs that the local engine gives to the same tokens.
func (u *Update) rescore(ctx context.Context, reference *tinylm.Engine, theirs []prediction) ([]prediction, error) {
	ours := slices.Clone(theirs)
	for i, prefix := range u.prefixes() {
		scores, err := reference.Score(ctx, append(prefix, ours[i].id))
		if err != nil {
			return nil, err
		}
		ours[i].logprob = float64(scores[len(prefix)])
	}
	return ours, nil
}
