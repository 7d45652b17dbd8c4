package wholejobs

import (
	"context"
	"errors"
	"fmt"
	"math"

	"focus/cmd/internal/cli/bench/harness"
	"focus/internal/fake"
)

// Work is what a player did in one run.
type Work struct {
	Tasks     int   `json:"tasks"`
	Rollouts  int   `json:"rollouts,omitempty"`
	Turns     int64 `json:"turns"`
	Generated int64 `json:"generated_tokens"`
	Prompt    int64 `json:"prompt_tokens"`
	// Stored counts the tokens of all rows.
	Stored int64 `json:"stored_tokens,omitempty"`
	// InFlight is the most rollouts that focus reported.
	InFlight int64 `json:"in_flight,omitempty"`
	// Pictures counts the files that the run has stored, and PictureBytes their sizes.
	Pictures     int64 `json:"pictures,omitempty"`
	PictureBytes int64 `json:"picture_bytes,omitempty"`
}

// run is one measurement.
type run struct {
	Work
	harness.Usage
	rowBytes, logBytes int64
	// sampled is the server's count of generated tokens.
	sampled int64
}

// playAndCount plays once. What the player does not count comes from the server.
func (p *player) playAndCount(ctx context.Context, url string) (run, error) {
	var before, after fake.Stats
	if err := harness.Get(ctx, url+"/stats", &before); err != nil {
		return run{}, err
	}
	one, err := p.play(ctx, p.job, url)
	if err != nil {
		return run{}, err
	}
	if err := harness.Get(ctx, url+"/stats", &after); err != nil {
		return run{}, err
	}
	one.Tasks = p.job.tasks
	one.sampled = after.SampledIDs - before.SampledIDs
	if one.Turns == 0 {
		one.Turns = after.Answered - before.Answered
		one.Prompt = after.PromptIDs - before.PromptIDs
	}
	if p.name == raw { // the raw client does not parse replies
		one.Generated = one.sampled
	}
	return one, nil
}

// sameWork compares a peer with focus. They have other seeds and templates, so lengths are only near.
func sameWork(peer, ours run) error {
	const (
		deviation = 0.433 // of the length of a reply, over its mean
		preamble  = 100   // tokens of a system message that a template may add
	)
	near := func(what string, of func(run) float64, share, more float64) error {
		if got, want := of(peer), of(ours); math.Abs(got-want) > share*want+more {
			return fmt.Errorf("it has %.1f %s, and focus %.1f", got, what, want)
		}
		return nil
	}
	if peer.Generated != peer.sampled {
		return fmt.Errorf("it kept %d of the %d tokens that the server sent", peer.Generated, peer.sampled)
	}
	// The lengths are random, so their means may differ by five standard errors.
	tolerance := 5 * deviation * math.Sqrt(per(1, peer.Turns)+per(1, ours.Turns))
	return errors.Join(
		near("rollouts a task", func(r run) float64 { return per(r.Rollouts, r.Tasks) }, 0, 0),
		near("turns a rollout", func(r run) float64 { return per(r.Turns, r.Rollouts) }, 0, 0),
		near("tokens a reply", func(r run) float64 { return per(r.Generated, r.Turns) }, tolerance, 0),
		near("tokens a prompt", func(r run) float64 { return per(r.Prompt, r.Turns) }, 0.1, preamble),
		near("tokens a row beside the replies", func(r run) float64 { return per(r.Stored-r.Generated, r.Rollouts) }, 0.1, preamble),
	)
}

// per divides. The result is 0 if b was not measured.
func per[A, B int | int64 | float64](a A, b B) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}
