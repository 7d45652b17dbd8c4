package weights

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
	"focus/policy/tinylm"
	"focus/rollout"
)

// timeLimit is the default of [Update.TimeLimit], and the time after which a late load counts as lost.
const timeLimit = 30 * time.Minute

// Update loads a new checkpoint into running servers.
type Update struct {
	// Servers are the servers to update. A router among them is replaced by its workers, to which Connect opens
	// connections.
	Servers []*dialect.Conn
	Connect func(address string) (*dialect.Conn, error)
	// AdminKey is the API key for the routes that change a server. It may be empty.
	AdminKey   string
	Checkpoint *checkpoint.Checkpoint
	Version    rollout.PolicyVersion
	// Model is the folder of the job's tokenizer, which may have the weights that the servers began with.
	Model string
	// Adapter is the name under which the servers load a checkpoint that is a LoRA adapter.
	Adapter string
	// Text is a fixed text whose logprobs are used to check the new weights. Without it, only their version name is
	// checked.
	Text []rollout.TokenID
	// Report gets a line for each replica that has the new weights. It may be nil.
	Report func(string)
	// Hold keeps the caller's own requests away while the servers are paused. The function drain that it returns waits
	// until the caller is done with the replies that the pause has ended. Hold may be nil.
	Hold func(context.Context) (drain, release func())
	// OnLoaded is set under a trainer, and is nil otherwise. With it, each label gets a mark that is unique to this
	// update and its server. It is called before the release, with the label of each server that has the weights.
	OnLoaded func(map[string]Label)
	// OnFailed is called by [Update.CheckSent] with the address of a server, and why it has failed. It may be nil.
	OnFailed func(address string, why error)
	// Unchanged returns an error if the files of the checkpoint are not those that Version names. It is called after the
	// servers have read them. It may be nil.
	Unchanged func() error
	// Guard is called before each request that changes a server, which an error of it prevents. It may be nil.
	Guard func() error
	// Locate returns the folder of a model that a server names, or "". It may be nil.
	Locate func(ctx context.Context, name string) string
	// History has what the earlier updates of the policy have observed. [Update.Run] also works without it.
	History *History
	// TimeLimit is the time for pausing, loading and checking all replicas. 0 is half an hour.
	TimeLimit time.Duration
	// Late has the loads that earlier updates have given up on, and takes those of this one. It may be nil.
	Late *LateLoads
	// Warnings receives the warnings of the update. It may be nil.
	Warnings *notice.Channel

	// digests has the hashes of the tensors in Checkpoint. They are computed once a server has given checksums.
	digests map[string]checkpoint.Digest
	// glimpse is the [checkpoint.Checkpoint.Glimpse] of Checkpoint.
	glimpse string
	// salt, if it is set, is the cache salt of the requests for predictions, so that they use no old entry of the
	// prefix cache.
	salt string
	// doubted says that one of the servers has lost an earlier update, and has not proven a later one.
	doubted bool
	// again is set by [Update.Again]. expected has the predictions of a server after the last update, or is nil.
	again    bool
	expected []prediction
}

func (u *Update) warn(code notice.Code, subject, text string) {
	if u.Warnings != nil {
		u.Warnings.WarnAbout(code, subject, text)
	}
}

// Run updates every replica that it can. The error names each replica that was not updated. It is
// [policy.ErrWeightsKept] if no server was touched.
func (u Update) Run(ctx context.Context) error {
	u.History = cmp.Or(u.History, &History{})
	if u.Late == nil {
		u.Late = new(LateLoads)
		defer u.Late.Close()
	}
	all := u.replicas(ctx)
	together(ctx, all, "the questions about its state", (*replica).identify)
	if len(withoutError(all)) == 0 {
		return Kept(u.outcome(all))
	}
	reference, err := u.reference(ctx)
	if err != nil {
		return Kept(err)
	}
	if reference != nil {
		defer func() { _ = reference.Close() }() // closing the local engine cannot fail
	}
	u.glimpse = u.Checkpoint.Glimpse()
	withHead := u.Checkpoint.Folder
	if u.Checkpoint.LacksHead() && slices.ContainsFunc(withoutError(all), (*replica).needsHead) {
		withHead, err = u.Checkpoint.WithHead()
		if err != nil {
			return Kept(err)
		}
		defer func() { _ = os.RemoveAll(withHead) }() // ignore an error: on NFS this fails while a server has a file open
	}
	each(all, func(r *replica) error {
		r.predictBefore(ctx)
		return nil
	})
	if err := ctx.Err(); err != nil {
		return Kept(err)
	}
	if !u.again {
		// From here on the update is not cancelled: servers would stay paused, or have a part of the weights.
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(u.TimeLimit, timeLimit))
	defer cancel()
	return u.apply(ctx, all, withHead, reference)
}

// apply pauses the replicas, swaps their weights and checks them. reference may be nil.
func (u *Update) apply(ctx context.Context, all []*replica, withHead string, reference *tinylm.Engine) error {
	drain, release := func() {}, func() {}
	if u.Hold != nil {
		drain, release = u.Hold(ctx)
	}
	together(ctx, all, "the pause", (*replica).pause)
	if len(withoutError(all)) == 0 {
		release()
		return Kept(u.outcome(all))
	}
	drain()
	u.readChecksumsBefore(ctx, all)
	u.load(ctx, all, withHead)
	u.checkFiles(ctx, all)
	u.checkArrival(ctx, all)
	together(ctx, all, "the end of the pause", (*replica).wakeAndResume)
	if u.OnLoaded != nil && u.Text != nil {
		// The check comes before requests are let through again, so that a trainer gets no reply from weights that fail
		// the check.
		check(ctx, all, reference)
	}
	if u.OnLoaded != nil && len(withoutError(all)) > 0 {
		labels := map[string]Label{}
		for _, r := range withoutError(all) {
			labels[r.listed] = r.label
		}
		u.OnLoaded(labels)
	}
	release()
	if u.OnLoaded == nil && u.Text != nil {
		check(ctx, all, reference)
	}
	u.record(all)
	return u.outcome(all)
}

// checkFiles stops the replicas that have loaded the checkpoint, if somebody has written to it meanwhile. They may have
// parts of two checkpoints.
func (u *Update) checkFiles(ctx context.Context, all []*replica) {
	if u.Unchanged == nil {
		return
	}
	if err := u.Unchanged(); err != nil {
		err = fmt.Errorf("%w, while the server read them; write each checkpoint to its end before the update", err)
		each(all, func(r *replica) error { return r.withdrawIf(ctx, err) })
	}
}

// died reports whether err says that a server has gone away, and not that it refuses.
func died(err error) bool {
	return errors.Is(err, policy.ErrNoServer) || errors.Is(err, errNotReady) || errors.Is(err, errRestarted)
}

// inOutage reports whether an update has failed only because servers were away, so that it may succeed later.
func inOutage(all []*replica) bool {
	return !slices.ContainsFunc(all, func(r *replica) bool {
		away := died(r.err) || errors.Is(r.err, errSilent) || errors.Is(r.err, context.DeadlineExceeded) || blame.Of(r.err) == blame.Gone
		return r.err != nil && !away
	})
}

// withoutError returns the replicas on which no step has failed.
func withoutError(all []*replica) []*replica {
	return slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return r.err != nil })
}

// each runs step at the same time on all replicas on which no step has failed, and stores each one's error.
func each(all []*replica, step func(*replica) error) {
	var steps sync.WaitGroup
	for _, r := range withoutError(all) {
		steps.Go(func() { r.err = step(r) })
	}
	steps.Wait()
}

func (u Update) outcome(all []*replica) error {
	var errs []error
	for _, r := range all {
		if r.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.conn.Name, r.err))
		} else if u.Report != nil {
			u.Report(fmt.Sprintf("%s: %s -> %s%s%s", r.conn.Name, cmp.Or(ParseLabel(r.oldVersion).Name, "default"), u.Version, r.finding(), r.checksumFinding()))
		}
	}
	if errs == nil {
		return nil
	}
	err := errors.Join(append(errs, fmt.Errorf("%d of %d replicas took version %s", len(withoutError(all)), len(all), u.Version))...)
	if len(errs) == len(all) || slices.ContainsFunc(all, func(r *replica) bool { return r.routed && r.err != nil }) {
		// The job cannot go on: no replica has the new weights, or a router would still use a worker without them.
		if inOutage(all) {
			return blame.Mark(blame.Gone, err)
		}
		return err
	}
	return Partial{Err: err}
}

// Partial is the error of an update that only some replicas took. The job can go on with these, because no router sends
// work to the others.
type Partial struct{ Err error }

func (p Partial) Error() string { return p.Err.Error() }

// Kept marks the error of an update that has changed no server, so that the old weights are still in use.
func Kept(err error) error { return fmt.Errorf("%w; %w", err, policy.ErrWeightsKept) }
