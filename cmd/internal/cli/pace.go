package cli

import (
	"fmt"

	"focus/internal/batch/rundir"
)

const (
	// rateSeconds is the time over which a rate is averaged. It is longer if replies are rarer.
	rateSeconds = 10
	// silentSeconds without a token make the earlier rate and the ETA worthless.
	silentSeconds = 30
	// enoughForETA is the fewest finished rollouts from which an ETA is computed.
	enoughForETA = 10
)

// pace measures how fast a run goes. It begins with the first report, whose counts can be those of an
// earlier process. The zero value is ready.
type pace struct {
	first, now rundir.Progress
	// moves has the last reports that had new tokens or turns, from the oldest.
	moves []rundir.Progress
}

func (p *pace) add(now rundir.Progress) {
	before := p.now
	p.now = now
	// A resumed run first takes replies from its log, which is much faster than the model will be.
	replaysLog := fromOwnLog(now)-fromOwnLog(before) > now.Replies.Asked-before.Replies.Asked
	if p.moves == nil || replaysLog {
		p.first = now
		p.moves = []rundir.Progress{now}
		return
	}
	if now.Sampled == before.Sampled && now.Turns == before.Turns {
		return
	}
	p.moves = append(p.moves, now)
	for now.Elapsed-p.moves[1].Elapsed >= rateSeconds {
		p.moves = p.moves[1:]
	}
}

func fromOwnLog(p rundir.Progress) int64 { return p.Replies.Replayed - p.Replies.Reused }

// silence returns the seconds since the last new token.
func (p *pace) silence() float64 { return p.now.Elapsed - p.moves[len(p.moves)-1].Elapsed }

// rates describes the speed. It has no rate of 0, because a server may be busy with long replies.
func (p *pace) rates() (parts []string) {
	if p.silence() >= silentSeconds {
		return []string{"no new reply for " + clock(p.silence())}
	}
	from := p.moves[0]
	seconds := p.now.Elapsed - from.Elapsed
	tokens := p.now.Tokens - from.Tokens
	if p.now.Sampled > 0 {
		tokens = p.now.Sampled - from.Sampled
	}
	if r := rate(tokens, seconds); r > 0 {
		parts = append(parts, rateText(r)+" tokens/s")
	}
	if r := rate(p.now.Turns-from.Turns, seconds); r > 0 {
		parts = append(parts, rateText(r)+" turns/s")
	}
	return parts
}

func rateText(r float64) string {
	if r < 10 {
		return fmt.Sprintf("%.2g", r)
	}
	return fmt.Sprintf("%.0f", r)
}

// eta returns the seconds that are left, if they can be estimated.
func (p *pace) eta() (seconds float64, known bool) {
	finished := p.now.Finished - p.first.Finished
	left := p.now.Rollouts - p.now.Finished
	inFlight := int(p.now.InFlight)
	// If 64 rollouts begin together, the first end does not say whether the others are nearly done.
	tooEarly := finished < max(inFlight, enoughForETA)
	// When all have begun, the run lasts as long as its slowest rollout.
	allBegun := left <= inFlight
	if tooEarly || allBegun || p.silence() >= silentSeconds {
		return 0, false
	}
	// On average, a rollout in flight is half done.
	done := float64(finished) + float64(inFlight)/2
	// These halves are not taken from what is left, because the end of a run has fewer rollouts in flight.
	return (p.now.Elapsed - p.first.Elapsed) * float64(left) / done, true
}
