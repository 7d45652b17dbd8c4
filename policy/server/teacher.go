package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"focus/internal/blame"
	"focus/internal/notice"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

const (
	// confirmations is how many more looks follow one that shows other weights. If one of them does so too, it
	// was no accident. There are several, because an address can have old and new servers behind it.
	confirmations = 4
	// minShift is the mean difference of logprobs, in nats, from which one that stays is worth a warning.
	minShift = 0.02
)

// reference is what a set of weights looks like.
type reference struct {
	// logprobs are those of text, after its first id.
	text     rollout.Tokens
	logprobs policy.Logprobs
	// origins has one entry for each replica, because they can have the same weights in different folders.
	origins []dialect.Loaded
}

// look is what a replica has shown of its weights at one moment.
type look struct {
	dialect.Loaded
	label    string
	logprobs policy.Logprobs
}

// identityCheck lets all replies that wait at the same time share one look at their rank.
type identityCheck struct {
	// begun counts the checks.
	begun atomic.Int64
	// lock guards the rest. It is a channel, so that a wait for it can be cancelled.
	lock chan struct{}
	// ended is the number of the last check that ended, and err its result.
	ended int64
	err   error
	last  look
}

// teaching has what a policy knows as a teacher.
type teaching struct {
	// isOn says that the policy is a teacher.
	isOn atomic.Bool
	// references has a *reference for each label. Somebody who loads weights under a new label does so on
	// purpose, and the job sees that in their version.
	references sync.Map
}

// fixWeights implements [policy.Abilities.FixWeights].
func (p *Policy) fixWeights() { p.teaching.isOn.Store(true) }

func (p *Policy) isTeacher() bool { return p.teaching.isOn.Load() }

// rememberWeights makes the weights that the probe has found the reference. The caller holds p.mu.
func (p *Policy) rememberWeights(s *Capabilities, all []*replica) {
	ref := &reference{logprobs: s.Loaded.Logprobs}
	for _, r := range all {
		if o := r.probeResult.Load(); r.down == nil && o.Weights == s.Weights {
			ref.origins = append(ref.origins, o.origin())
			if slices.Equal(o.Loaded.Logprobs, ref.logprobs) {
				// The ids are kept, because a template can write today's date into them.
				ref.text = o.fixedText
				p.modelPath = cmp.Or(p.modelPath, o.origin().ModelPath)
			}
		}
	}
	p.teaching.references.Store(s.Weights, ref)
	p.firstReference = ref
}

// origin returns what the probe has found. A router can name another worker's folder each time.
func (s *probeResult) origin() dialect.Loaded {
	if s.Router {
		return dialect.Loaded{}
	}
	return dialect.Loaded{Root: s.id.Root, ModelPath: s.id.ModelPath, Started: s.started}
}

// verifyTeacher returns nil if k has the teacher's weights in a look that began after this call. So a swap
// before or during a reply is seen before its scores are used or logged.
func (p *Policy) verifyTeacher(ctx context.Context, k *rank) error {
	c := &k.identity
	begunBefore := c.begun.Load()
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.ended > begunBefore {
		return c.err
	}
	n := c.begun.Add(1)
	k.replica.identityChecks.Add(1)
	err := p.checkIdentity(ctx, k)
	if ctx.Err() != nil {
		return ctx.Err() // the cancellation of one caller must not fail the others
	}
	if kindOf(err) != "" {
		p.countFailure(k.replica, err)
	}
	c.ended = n
	c.err = err
	return err
}

// checkIdentity bans the replica of k if k shows other weights twice. The caller holds the lock of k.identity.
func (p *Policy) checkIdentity(ctx context.Context, k *rank) error {
	r := k.replica
	first, err := p.otherWeights(ctx, k)
	if err != nil || first == "" {
		return err
	}
	for range confirmations {
		again, err := p.otherWeights(ctx, k)
		if err != nil {
			return err
		}
		if again != "" {
			p.ban(r, again)
			return errReroute
		}
	}
	p.warnOfTeacher(notice.TeacherWeights, r, "has once looked like another model, so its scores of that moment were dropped. If several servers are behind this address, list them in urls")
	return errReroute
}

// otherWeights looks at k once, and says why it cannot have the teacher's weights. It is empty if it can.
func (p *Policy) otherWeights(ctx context.Context, k *rank) (string, error) {
	r := k.replica
	p.mu.Lock()
	first := p.firstReference
	label := r.observed.Name
	p.mu.Unlock()
	now, err := p.lookAt(ctx, k, first.text)
	if err != nil {
		return "", err
	}
	if now.label != label || !p.works(r) {
		// It got new weights meanwhile, or is stale. Which weights gave the reply is unknown.
		return "", errReroute
	}
	stored, _ := p.teaching.references.LoadOrStore(label, &reference{first.text, now.logprobs, []dialect.Loaded{now.Loaded}})
	ref := stored.(*reference)
	// Two checkpoints of one training can have logprobs that are as close as rounding makes them, so the folder
	// counts by itself. Later weights are known from one replica only, and the others may have other folders.
	if ref == first && !slices.ContainsFunc(ref.origins, now.mayBeFrom) {
		return fmt.Sprintf("it has loaded %s instead of %s", folder(now.Loaded), folder(ref.origins[0])), nil
	}
	if d := distance(now.logprobs, ref.logprobs); d > maxRoundingDistance {
		return fmt.Sprintf("the logprobs of a fixed text differ by %.2f on average, and rounding explains at most %g", d, maxRoundingDistance), nil
	}
	p.warnOfDoubt(k, ref, now)
	k.identity.last = now
	return "", nil
}

func folder(l dialect.Loaded) string { return cmp.Or(l.ModelPath, l.Root) }

// mayBeFrom reports whether nothing that both tell is different.
func (l look) mayBeFrom(origin dialect.Loaded) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(l.Root, origin.Root) && agree(l.ModelPath, origin.ModelPath)
}

// warnOfDoubt warns of what fits the same weights as well as slightly different ones.
func (p *Policy) warnOfDoubt(k *rank, ref *reference, now look) {
	const doubt = "A checkpoint that is only a few steps apart would look the same"
	r := k.replica
	last := k.identity.last
	shift := distance(now.logprobs, ref.logprobs)
	startedAs := func(o dialect.Loaded) bool { return o.Started == now.Started }
	isNewProcess := now.Started != "" && now.Started != last.Started && (last.logprobs != nil || !slices.ContainsFunc(ref.origins, startedAs))
	if isNewProcess && shift > sameLogprob {
		p.warnOfTeacher(notice.TeacherWeights, r, "was started during the job, and its logprobs differ no more than rounding explains. "+doubt)
	}
	if i := slices.IndexFunc(ref.origins, func(o dialect.Loaded) bool { return !now.mayBeFrom(o) }); i >= 0 && shift > sameLogprob {
		p.warnOfTeacher(notice.TeacherWeights, r, fmt.Sprintf("has loaded %s, and another one %s. Their logprobs differ no more than rounding explains. %s", folder(now.Loaded), folder(ref.origins[i]), doubt))
	}
	// Noise differs from one look to the next, and other weights do not.
	if last.logprobs != nil && shift > minShift && distance(now.logprobs, last.logprobs) < shift/4 {
		p.warnOfTeacher(notice.TeacherWeights, r, "keeps giving a fixed text slightly other logprobs than at the start, which rounding can explain. "+doubt)
	}
}

// lookAt reads the label last, so that an update during the look shows in it.
func (p *Policy) lookAt(ctx context.Context, k *rank, text rollout.Tokens) (now look, err error) {
	r := k.replica
	s := r.probeResult.Load()
	err = p.retryBriefly(ctx, func() error {
		if !p.works(r) {
			return errReroute
		}
		o := scoring(text)
		o.Rank = k.index
		scores, err := p.send(ctx, r, s, o, p.timeLimit(o))
		if err != nil {
			return err
		}
		now.logprobs = scores.Logprobs[1:] // the first id has none
		limited, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		now.Loaded, err = s.id.Loaded(limited, r.conn, s.origin())
		if err != nil {
			return err
		}
		state, err := p.askWeights(ctx, r)
		now.label = state.Name
		return err
	})
	return now, err
}

// ban gives r no work for the rest of the job. A probe could let it in again, if it reaches an old server behind
// the same address.
func (p *Policy) ban(r *replica, why string) {
	p.change(func() {
		r.ejections++
		r.banned = blame.Mark(blame.Job, fmt.Errorf("it is no longer the teacher of the start: %s. Start the first model again, and resume", why))
	})
	p.warnOfTeacher(notice.TeacherWeights, r, "has got another model, so it gets no more work, and its last scores were dropped: "+why)
}

func (p *Policy) warnOfTeacher(code notice.Code, r *replica, text string) {
	if p.isTeacher() {
		p.warnings.WarnEach(code, "the teacher's server "+r.conn.Name+" "+text)
	}
}
