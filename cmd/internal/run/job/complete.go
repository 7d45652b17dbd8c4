package job

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/internal/notice"
	"focus/internal/replies"
	"focus/policy"
)

// checkComplete refuses the complete run in dir if it has another model or other code. Otherwise it warns that the run
// is old, because a change in a data file or in a library's object cannot be seen.
func (p *Plan) checkComplete(ctx context.Context, dir string, stop <-chan struct{}) error {
	obstacle, err := p.compareModel(p.Hiding(ctx), dir)
	if err != nil {
		return err
	}
	if err := p.compareCode(ctx, dir, stop); err != nil {
		return err
	}
	text := dir + " is complete, so nothing was generated, and you get its old rollouts; replace=True runs it again"
	if obstacle != "" {
		text += ". The weights could not be compared with those of the run, because " + obstacle
	}
	p.Warnings.Warn(notice.RunComplete, text)
	return nil
}

// compareModel opens only the policy, to refuse another model than that of the run in dir. A complete run needs no
// model, so one that is gone is only an obstacle.
func (p *Plan) compareModel(ctx context.Context, dir string) (obstacle string, err error) {
	old, err := rundir.Read(dir)
	if err != nil {
		return "", &OutputError{err}
	}
	header, err := replies.HeaderIn(filepath.Join(dir, rundir.RepliesName))
	if err != nil {
		return "the run has no log of replies", nil
	}
	l, d := p.newLive(ctx)
	defer func() { err = errors.Join(err, l.Close()) }()
	l.Model.Policy, err = p.registry.Policies.Build(d, p.Config.Policy)
	if err != nil {
		return "the policy cannot be opened: " + err.Error(), nil
	}
	can := l.Model.Policy.Abilities()
	l.closers.addUnlessBorrowed(&p.registry.Policies, p.Config.Policy, can.Close)
	defer l.Model.bind(ctx)()
	if can.Probe != nil {
		err = can.Probe(ctx)
	}
	if errors.Is(err, policy.ErrNoServer) {
		return "no server answers", nil
	}
	if err != nil {
		return "", &RefusedError{p.Config.Policy.Under(err)} // as from a server that now has a model of another name
	}
	differences := header.Differences(engine.HeaderOf(l.Model.Policy))
	otherWeights := old.Policy.Weights.Changed(l.Model.Policy.Abilities().Description.Weights)
	if l.Model.hasLastWeights(dir) {
		// Both describe the start of the run, and `focus weights` has given it the present weights since.
		differences = slices.DeleteFunc(differences, func(d replies.Difference) bool { return d.Part == "weights" })
		otherWeights = ""
	}
	if changed := cmp.Or(describe(differences), otherWeights); changed != "" {
		return "", &OutputError{otherModel(dir, changed)}
	}
	return "", nil
}
