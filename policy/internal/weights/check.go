package weights

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tidwall/gjson"

	"focus/policy/tinylm"
)

// These are mean differences of logprobs, in nats.
const (
	// identical is the most between two answers of one server with the same weights in float32.
	identical = 1e-5
	// rounding is the most that another engine or 16-bit numbers may explain.
	rounding = 0.2
	// roundingIfUnchanged is the limit for a server that answers exactly as before the update.
	roundingIfUnchanged = 0.05
)

// maxReference is the largest checkpoint that focus computes itself, in bytes.
const maxReference = 1 << 30

// reference returns the logprobs that the checkpoint gives the text, or nil if the embedded engine cannot run it.
func (u Update) reference(ctx context.Context) ([]float32, error) {
	if u.Text == nil || u.Checkpoint.Adapter || u.Checkpoint.Bytes > maxReference {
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
	if err := errors.Join(err, engine.Close()); err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", u.Checkpoint.Folder, err)
	}
	if slices.ContainsFunc(scores[1:], impossible) {
		return nil, fmt.Errorf("checkpoint %s gives logprobs that are not finite: the training has diverged", u.Checkpoint.Folder)
	}
	return scores[1:], nil
}

func impossible(logprob float32) bool { return !(logprob > -9999 && logprob < 1e-3) }

// score returns the logprobs of the text, without its first id.
func (r *replica) score(ctx context.Context) ([]float32, error) {
	text := r.update.Text
	route, path, request := "/v1/completions", "choices.0.logprobs.token_logprobs", object{"model": r.model, "prompt": text, "max_tokens": 1, "temperature": 0, "echo": true, "logprobs": 0}
	if r.sglang() {
		route, path = "/generate", "meta_info.input_token_logprobs.#.0"
		request = object{"input_ids": text, "return_logprob": true, "logprob_start_len": 0, "sampling_params": object{"max_new_tokens": 0, "temperature": 0}}
	}
	answer, err := call(ctx, r.conn, route, request)
	if err != nil {
		return nil, err
	}
	values, scores := answer.Get(path).Array(), []float32{}
	for i := 1; i < len(text); i++ {
		if i >= len(values) || values[i].Type != gjson.Number || impossible(float32(values[i].Num)) {
			return nil, errors.New("it gives a fixed text no finite logprobs")
		}
		scores = append(scores, float32(values[i].Num))
	}
	return scores, nil
}

// scoreBefore does not wait long for a server that is busy or paused: the check works without it.
func (r *replica) scoreBefore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if r.update.Text != nil && !r.wasPaused {
		r.before, _ = r.score(ctx)
	}
}

func (r *replica) unchanged() bool { return r.before != nil && drift(r.before, r.after) <= identical }

// check compares each replica's logprobs with want. Without these, a replica whose logprobs have
// changed is the measure for the others.
func check(ctx context.Context, all []*replica, want []float32) {
	if all[0].update.Text == nil {
		return
	}
	each(all, func(r *replica) (err error) {
		if r.after, err = r.score(ctx); err != nil {
			return r.withdraw(ctx, err)
		}
		return nil
	})
	source := "the checkpoint"
	for _, r := range sound(all) {
		if want == nil && !r.unchanged() {
			want, source = r.after, r.conn.Name
		}
	}
	each(all, func(r *replica) error {
		limit := rounding
		if r.unchanged() {
			limit, r.finding = roundingIfUnchanged, "; logprobs are the same as before"
		} else if r.before != nil {
			r.finding = fmt.Sprintf("; logprobs moved by %.2g", drift(r.before, r.after))
		}
		if want == nil || source == r.conn.Name {
			return nil
		}
		d := drift(want, r.after)
		if r.finding += fmt.Sprintf("; difference to %s: %.2g", source, d); d > limit {
			return r.withdraw(ctx, fmt.Errorf("it reported success, but its logprobs differ from those of %s by %.2g on average (for a server that quantises, set policy.trust_weights)", source, d))
		}
		return nil
	})
}

// withdraw stops a replica that has failed the check, and takes the new name back. With its old name,
// a running job would think that the trainer has gone back to the old weights.
func (r *replica) withdraw(ctx context.Context, why error) error {
	if err := r.pause(ctx); err != nil {
		return errors.Join(why, err)
	}
	return errors.Join(fmt.Errorf("%w; it stays paused until an update succeeds", why), r.name(ctx, "default"))
}

func drift(a, b []float32) (mean float64) {
	for i := range a {
		mean += math.Abs(float64(a[i]-b[i])) / float64(len(a))
	}
	return mean
}
