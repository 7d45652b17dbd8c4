package server

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/rounding"
	"focus/rollout"
)

const (
	// confirmations is how many more checks follow a check that shows other weights. If one of them shows other
	// weights too, the first was no accident. There are several, because an address can have old and new servers
	// behind it.
	confirmations = 4
	// minShift is the mean difference from the first logprobs, in nats, above which a lasting difference is worth a
	// warning.
	minShift = 0.02
)

// reference records how to recognise one set of a teacher's weights: by the logprobs of a fixed text, and by their
// folders.
type reference struct {
	// text is the fixed text, and logprobs has the logprob of each of its ids after the first.
	text     rollout.Tokens
	logprobs policy.Logprobs
	// origins has the folder and the start time of each replica, because replicas can have the same weights in
	// different folders.
	origins []dialect.Loaded
}

// weightsSnapshot is what a teacher's replica has shown of its weights at one moment: their folder, their label, and the logprobs
// of the fixed text.
type weightsSnapshot struct {
	dialect.Loaded
	label    string
	logprobs policy.Logprobs
}

// identityCheck lets all replies that wait at the same time share one check of their rank's weights.
type identityCheck struct {
	// begun counts the checks.
	begun atomic.Int64
	// lock guards the rest. It is a channel, so that a wait for it can be cancelled.
	lock chan struct{}
	// ended is the number of the last check that ended, and err its result.
	ended int64
	err   error
	last  weightsSnapshot
}

// teacher checks that the servers of a teacher model keep their weights and keep answering. The checks begin when the
// job says that the policy is a teacher. The weights that the probe finds are recorded for every policy.
type teacher struct {
	fleet    *fleet
	sender   *sender
	observer *observer
	warnings *notice.Channel

	// enabled says that the policy is a teacher.
	enabled atomic.Bool
	// references has a *reference for each label. Somebody who loads weights under a new label does so on
	// purpose, and the job sees that in their version.
	references sync.Map

	// mu guards the rest. It may be taken under the fleet's lock, and no other lock is taken under it.
	mu sync.Mutex
	// first describes the weights that the last probe of all replicas has found.
	first *reference
	// modelPath is the folder of the weights at the start, if a server tells it.
	modelPath string
}

// fixWeights implements [policy.Backend.FixWeights].
func (t *teacher) fixWeights() { t.enabled.Store(true) }

func (t *teacher) isEnabled() bool { return t.enabled.Load() }

// rememberWeights records the weights that the probe has found, so that later checks can compare with them. ready has
// the replicas that have passed the probe.
func (t *teacher) rememberWeights(s *Capabilities, ready []*replica) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ref := &reference{logprobs: s.Loaded.Logprobs}
	for _, r := range ready {
		if found := r.probeResult.Load(); found.Weights == s.Weights {
			ref.origins = append(ref.origins, found.origin())
			if slices.Equal(found.Loaded.Logprobs, ref.logprobs) {
				// The ids are kept, because a template can write today's date into them.
				ref.text = found.fixedText
				t.modelPath = cmp.Or(t.modelPath, found.origin().ModelPath)
			}
		}
	}
	t.references.Store(s.Weights, ref)
	t.first = ref
}

// firstReference describes the weights that the last probe of all replicas has found.
func (t *teacher) firstReference() *reference {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first
}

// firstModelPath returns the folder of the weights at the start, or "" if no server tells it.
func (t *teacher) firstModelPath() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.modelPath
}

// verifyWeights returns nil if a rank shows the teacher's weights in a check that began after this call. So a swap of
// the weights before or during a reply is seen before its scores are used or logged.
func (t *teacher) verifyWeights(ctx context.Context, k *rank) error {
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
	err := t.checkIdentity(ctx, k)
	if ctx.Err() != nil {
		return ctx.Err() // the cancellation of one caller must not fail the others
	}
	if kindOf(err) != "" {
		t.fleet.countFailure(k.replica, err)
	}
	c.ended = n
	c.err = err
	return err
}

// checkIdentity checks the weights of a rank, and bans its replica if the rank shows other weights twice. The caller
// holds the lock of the rank's identityCheck.
func (t *teacher) checkIdentity(ctx context.Context, k *rank) error {
	r := k.replica
	first, err := t.findMismatch(ctx, k)
	if err != nil || first == "" {
		return err
	}
	for range confirmations {
		again, err := t.findMismatch(ctx, k)
		if err != nil {
			return err
		}
		if again != "" {
			t.ban(r, again)
			return errReroute
		}
	}
	t.warnOfServer(notice.TeacherWeights, r, "has once looked like another model, so its scores of that moment were dropped. If several servers are behind this address, list them in urls")
	return errReroute
}

// findMismatch examines a rank once. It returns the reason why the rank cannot have the teacher's weights, or "" if it
// can have them.
func (t *teacher) findMismatch(ctx context.Context, k *rank) (string, error) {
	r := k.replica
	var first *reference
	var label string
	t.fleet.read(func(l *ledger) { // a probe changes both together
		first = t.firstReference()
		label = l.observedLabel(r)
	})
	now, err := t.takeSnapshot(ctx, k, first.text)
	if err != nil {
		return "", err
	}
	if now.label != label || !t.fleet.works(r) {
		// The replica got new weights meanwhile, or is stale. Which weights gave the reply is unknown.
		return "", errReroute
	}
	stored, _ := t.references.LoadOrStore(label, &reference{first.text, now.logprobs, []dialect.Loaded{now.Loaded}})
	ref := stored.(*reference)
	// Two checkpoints of one training can have logprobs that are as close as rounding makes them, so the folder
	// counts by itself. Later weights are known from one replica only, and the others may have other folders.
	if ref == first && !slices.ContainsFunc(ref.origins, now.mayBeFrom) {
		return fmt.Sprintf("it has loaded %s instead of %s", loadedFolder(now.Loaded), loadedFolder(ref.origins[0])), nil
	}
	if d := rounding.Distance(now.logprobs, ref.logprobs); d > rounding.Limit {
		return fmt.Sprintf("the logprobs of a fixed text differ by %.2f on average, and rounding explains at most %g", d, rounding.Limit), nil
	}
	t.warnOfCloseWeights(k, ref, now)
	k.identity.last = now
	return "", nil
}

func loadedFolder(l dialect.Loaded) string { return cmp.Or(l.ModelPath, l.Root) }

// mayBeFrom reports whether the weights can have been loaded from the folder of origin. A folder that one side does
// not tell matches any.
func (l weightsSnapshot) mayBeFrom(origin dialect.Loaded) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(l.Root, origin.Root) && agree(l.ModelPath, origin.ModelPath)
}

// warnOfCloseWeights warns if a rank has changed in a way that fits the teacher's weights as well as slightly different ones,
// such as a restart or another folder with nearly the same logprobs.
func (t *teacher) warnOfCloseWeights(k *rank, ref *reference, now weightsSnapshot) {
	const caveat = "A checkpoint that is only a few steps apart would look the same"
	r := k.replica
	last := k.identity.last
	shift := meanDistance(now.logprobs, ref.logprobs)
	startedAs := func(origin dialect.Loaded) bool { return origin.Started == now.Started }
	isNewProcess := now.Started != "" && now.Started != last.Started && (last.logprobs != nil || !slices.ContainsFunc(ref.origins, startedAs))
	if isNewProcess && shift > sameLogprob {
		t.warnOfServer(notice.TeacherWeights, r, "was started during the job, and its logprobs differ no more than rounding explains. "+caveat)
	}
	if i := slices.IndexFunc(ref.origins, func(origin dialect.Loaded) bool { return !now.mayBeFrom(origin) }); i >= 0 && shift > sameLogprob {
		t.warnOfServer(notice.TeacherWeights, r, fmt.Sprintf("has loaded %s, and another one %s. Their logprobs differ no more than rounding explains. %s", loadedFolder(now.Loaded), loadedFolder(ref.origins[i]), caveat))
	}
	// Rounding noise changes from one check to the next. A difference that other weights cause stays the same.
	if last.logprobs != nil && shift > minShift && meanDistance(now.logprobs, last.logprobs) < shift/4 {
		t.warnOfServer(notice.TeacherWeights, r, "keeps giving a fixed text slightly other logprobs than at the start, which rounding can explain. "+caveat)
	}
}

// meanDistance returns the mean absolute difference between two lists of logprobs, over the length of the shorter one.
func meanDistance(a, b policy.Logprobs) (mean float64) {
	n := min(len(a), len(b))
	for i := range n {
		mean += math.Abs(float64(a[i]-b[i])) / float64(n)
	}
	return mean
}

// takeSnapshot has a rank score the fixed text, and asks its replica for the folder and the label of its weights. It reads
// the label last, so that an update in between shows in the label.
func (t *teacher) takeSnapshot(ctx context.Context, k *rank, text rollout.Tokens) (now weightsSnapshot, err error) {
	r := k.replica
	s := r.probeResult.Load()
	err = t.sender.retryBriefly(ctx, func() error {
		if !t.fleet.works(r) {
			return errReroute
		}
		req := scoreRequest(text)
		req.Rank = k.index
		scores, err := t.sender.send(ctx, r, s, req, t.sender.timeLimit(req))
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
		state, err := t.observer.askWeights(ctx, r)
		now.label = state.Name
		return err
	})
	return now, err
}

// ban gives a replica no work for the rest of the job. To eject it would not be enough: a probe could let it in again,
// if the probe reaches an old server behind the same address.
func (t *teacher) ban(r *replica, why string) {
	err := blame.Mark(blame.Job, fmt.Errorf("it is no longer the teacher of the start: %s. Start the first model again, and resume", why))
	t.fleet.change(func(l *ledger) { l.ban(r, err) })
	t.warnOfServer(notice.TeacherWeights, r, "has got another model, so it gets no more work, and its last scores were dropped: "+why)
}

// warnOfServer gives a warning about a teacher's server. It does nothing if the policy is no teacher.
func (t *teacher) warnOfServer(code notice.Code, r *replica, text string) {
	if t.isEnabled() {
		t.warnings.WarnEach(code, "the teacher's server "+r.conn.Name+" "+text)
	}
}
