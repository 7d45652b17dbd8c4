package weights

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
)

// Begin records the servers' checksums and logprobs at the start of a training, and warns about the servers on which
// the arrival of an update cannot be proven. It needs no Checkpoint, and changes no server.
func (u Update) Begin(ctx context.Context) {
	all := u.observe(ctx)
	u.remember(all)
	u.History.glimpse = checkpoint.Served(u.Model).Glimpse()
	var names []string
	for _, r := range all {
		// focus's own servers need no checksums: `focus serve` replaces its whole model or fails, and the sampler in a
		// trainer's own process is known by naming no owner.
		own := r.owner == "focus" || r.owner == "" && r.err == nil
		if r.sumsAfter == nil && !own {
			names = append(names, r.conn.Name)
		}
	}
	if names != nil {
		u.warn(notice.WeightsUnchecked, "", fmt.Sprintf("no checksums cover the trained weights of %s, so nothing proves that a small update has arrived. "+
			"vLLM 0.32 has them with VLLM_SERVER_DEV_MODE=1, and SGLang 1.0.1 with its admin key; they cover no adapter", strings.Join(names, ", ")))
	}
}

// CheckSent examines weights that a trainer has sent to the servers by itself. It needs no Checkpoint, and changes no
// server. Only the trainer knows whether its weights have changed, so the only error is that the servers no longer
// agree. If some server has passed, u.OnFailed gets each one that has failed.
func (u Update) CheckSent(ctx context.Context) error {
	u.History.glimpse = ""
	all := u.observe(ctx)
	sampled := slices.ContainsFunc(withoutError(all), func(r *replica) bool { return r.ranks != nil })
	for _, r := range all {
		if sampled && r.err != nil && !r.routed && u.OnFailed != nil {
			u.OnFailed(r.listed, r.err)
		}
	}
	copies := copiesOf(all...)
	for _, r := range all {
		if err := r.checkAgainstPeers(copies); err != nil {
			return err // the history stays unchanged, so the next attempt meets the same check
		}
	}
	u.warnOfDifferences(copies)
	if u.usesChecksums() {
		u.warnOfMissingChecksums(all)
	}
	u.record(all)
	return nil
}

// observe asks the servers for predictions and checksums. What a server does not tell stays unknown.
func (u *Update) observe(ctx context.Context) []*replica {
	// Use a new cache salt, because a trainer need not empty the prefix cache when it sends weights.
	u.salt = rand.Text()
	all := u.replicas(ctx)
	each(all, func(r *replica) error { return r.predictIfAwake(ctx) })
	if u.usesChecksums() {
		// Ask for checksums only after a prediction has shown that the weights are in memory. SGLang 1.0.1 holds the
		// request while its cache sleeps.
		u.readChecksumsAfter(ctx, slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return r.ranks == nil || r.servesAdapter }))
	}
	return all
}

// predictIfAwake asks a server for its predictions on the fixed text, unless it may be paused or asleep. It stores them
// in one rank, which stands for all.
func (r *replica) predictIfAwake(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if err := r.findModel(ctx); err != nil {
		return err
	}
	if !slices.Contains([]string{"vllm", "sglang", "focus"}, r.owner) {
		return nil // an unknown server may not take several prompts in one request
	}
	if !r.maySample(ctx) {
		return nil
	}
	if r.servesAdapter {
		r.model = r.update.Adapter
	}
	k := &rank{replica: r}
	r.ranks = []*rank{k}
	k.after, err = k.predictions(ctx)
	if ctx.Err() != nil {
		r.last.timeouts++
	} else {
		r.last.timeouts = 0
	}
	return err
}

// maxTimeouts is the number of timeouts in a row after which a server is no longer asked for predictions. They happen
// if the trainer resumes the server only after the job's pause has ended.
const maxTimeouts = 2

// maySample reports whether it is safe to ask a server for predictions: the request can neither crash the server nor
// delay each update by its time limit.
func (r *replica) maySample(ctx context.Context) bool {
	if r.last.timeouts >= maxTimeouts {
		return false
	}
	if !r.sglang() {
		r.findVLLMState(ctx)
		return !r.wasPaused
	}
	// An older SGLang cannot say whether it sleeps, and would then sample from memory that it has given back.
	started, err := r.get(ctx, "/server_info")
	return err == nil && (!started.Get("enable_memory_saver").Bool() || canWakeSGLang(started))
}
