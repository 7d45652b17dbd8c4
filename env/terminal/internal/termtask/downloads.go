package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/client/downloads"
	"focus/internal/sandbox"
)

// phase is a stage of a task in which its sandbox can download, such as the setup or the verifier.
type phase string

const (
	setUpPhase     phase = "the setup"
	referencePhase phase = "the reference solution"
	verifierPhase  phase = "the verifier"
	modelPhase     phase = "the model"
)

// policy returns the network access that a task allows in a phase.
func (t *Task) policy(p phase) networkPolicy {
	switch p {
	case setUpPhase:
		return t.network.setUp
	case verifierPhase:
		return t.network.verifier
	}
	return t.network.agent
}

func (n networkPolicy) closed() bool { return n.restricted && len(n.hosts) == 0 }

func (n networkPolicy) allows(host string) bool {
	return !n.restricted || downloads.Hosts(n.hosts).Has(host)
}

// traffic has the reports about the downloads in each phase of one trial (a run without the model) or of one
// rollout's verification.
type traffic struct {
	// inTrial says that this is the trial run without the model. Its failed downloads are judged only at the end,
	// because a reference solution that gets 1 excuses them all.
	inTrial bool
	// repeated says that the task's trial run has failed before, and is being tried again.
	repeated bool
	// renewal is the edition of the download cache that this trial run tries in place of the task's own, or 0.
	renewal downloads.Edition
	phases  []phaseReport
}

type phaseReport struct {
	phase phase
	downloads.Report
}

// needsLink reports whether the sandbox gets a link to the download cache in a phase.
func (r *Runner) needsLink(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, p phase) bool {
	if t.policy(p).closed() {
		return false
	}
	// Without sandbox.downloads, the trial run still gets a link, which only refuses and records requests. So the error
	// about the task can name the hosts that it needs.
	return r.Host.CanDownload() || tr.inTrial && !box.HasNetwork(ctx)
}

// linked runs a phase of a task with a link to the download cache, closes the link afterwards, and adds the link's
// report to tr.
func (r *Runner) linked(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, p phase, run func() error) error {
	if t.rented {
		if err := r.enterPhase(ctx, t, box, p); err != nil {
			return err
		}
		return run()
	}
	if !r.needsLink(ctx, t, tr, box, p) {
		return run()
	}
	spec := sandbox.LinkSpec{Allows: t.policy(p).allows, AskAgain: tr.repeated, Edition: cmp.Or(tr.renewal, r.editionOf(t))}
	if p == verifierPhase {
		// The verifier gets a new port, and the hosts that it used in the task's trial run never lead into the sandbox.
		// Otherwise the model could listen on a known port, or send example.org to a server of its own with /etc/hosts.
		spec.Fresh = true
		spec.Remote = r.needsOf(t).verifierHosts
	}
	link, err := box.Link(ctx, spec)
	if err != nil {
		return err
	}
	err = run()
	tr.phases = append(tr.phases, phaseReport{p, link.Close()})
	return err
}

// setUpLinked runs the setup of a task in a new sandbox, with a link to the download cache. An error is never the
// model's fault. It has the mark blame.Refused if the task cannot work here.
func (r *Runner) setUpLinked(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, image sandbox.Image) error {
	prepare := func(tr *traffic) error {
		return blameTask(r.linked(ctx, t, tr, box, setUpPhase, func() error { return t.prepare(ctx, box, image) }))
	}
	if tr.inTrial {
		return prepare(tr)
	}
	// Outside the task's trial run, the downloads of the setup are judged by themselves, because no code of the model
	// runs in it. A task without tests has no trial run, so its setup is the first to show what it needs.
	own := &traffic{inTrial: !t.Scored() && t.setUp != nil}
	err := prepare(own)
	// A failed download can be an outage even if the setup has succeeded: a script that goes on after a failed `pip
	// install` leaves a sandbox in which no model can pass.
	if outage := own.outageOfTask(r.needsOf(t)); outage != nil {
		return outage
	}
	err = own.nameRefusals(err)
	if own.inTrial && own.mayBeOutdated(err) {
		return fmt.Errorf("%w. If an old index is the cause, delete the folder downloads in sandbox.dir", err)
	}
	return err
}

// testLinked runs a verifier in a sandbox, with a link of its own to the download cache.
func (r *Runner) testLinked(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, test func() (report, error)) (got report, err error) {
	err = r.linked(ctx, t, tr, box, verifierPhase, func() (err error) {
		got, err = test()
		return err
	})
	return got, err
}

// exportLink returns the shell commands that point the model's shell to the newest link to the download cache. By
// itself that shell gets only the variables that differ from the model's link, so it would keep an `export
// no_proxy='*'`.
func exportLink(box *sandbox.Box) string {
	env := box.OpenLink().Env()
	if env == nil {
		return ""
	}
	return "export " + strings.TrimSpace(quoteAll(env)) + "; "
}

// modelDownloads reports whether the model may download in a task.
func (t *Task) modelDownloads(c sandbox.Config) bool {
	return c.Downloads == sandbox.DownloadsAll && !t.network.agent.closed()
}

// LinkModel gives a sandbox the model's link to the download cache, if the model may download and has no link yet. The
// link ends with the sandbox.
func (r *Runner) LinkModel(ctx context.Context, t *Task, box *sandbox.Box) error {
	if t.rented {
		return r.enterPhase(ctx, t, box, modelPhase)
	}
	if !t.modelDownloads(r.Host.Config) || box.OpenLink() != nil {
		return nil
	}
	_, err := box.Link(ctx, sandbox.LinkSpec{Allows: t.network.agent.allows, Edition: r.editionOf(t)})
	if errors.Is(err, sandbox.ErrRefused) || errors.Is(err, sandbox.ErrEnded) {
		// The model has broken its sandbox, for example by making /.focus a file. It goes on without downloads.
		return nil
	}
	return err
}

// endModelLink closes the model's link to the download cache if it would give the tests more access than their task
// allows. Otherwise it stays, because a server that the model has started can need it. The result has the model's
// downloads so far.
func (t *Task) endModelLink(box *sandbox.Box) *traffic {
	tr := modelTraffic(box)
	verifier := t.network.verifier
	same := t.network.agent.restricted && slices.Equal(t.network.agent.hosts, verifier.hosts)
	if link := box.OpenLink(); link != nil && verifier.restricted && !same {
		link.Close()
	}
	return tr
}

func modelTraffic(box *sandbox.Box) *traffic {
	link := box.OpenLink()
	if link == nil {
		return &traffic{}
	}
	return &traffic{phases: []phaseReport{{modelPhase, link.Report()}}}
}
