package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/policy"
)

// checkComplete refuses the complete run in dir if it was made with another model or other code. Otherwise it warns
// that the user gets old rollouts, because focus cannot see a change in a service or in an object of a library.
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

// compareInputs refuses the complete run in dir if a data file that its code has read has changed since.
func compareInputs(dir string) error {
	changed, err := rundir.ChangedInput(dir)
	if changed != "" {
		return fmt.Errorf("resume %s: %s, which your code reads, %w", dir, changed, ErrOtherCode)
	}
	return err
}

// compareModel opens only the policy, and refuses it if the run in dir was made with another model. A complete run
// needs no model, so a policy that cannot be reached is no error: obstacle then says why nothing was compared.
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
	l.Model.Policy, err = build(p, &p.registry.Policies, d, p.Config.Policy)
	if err != nil {
		return "the policy cannot be opened: " + err.Error(), nil
	}
	can := l.Model.Policy.Abilities()
	l.closeLater(p.Config.Policy, can.Close)
	defer l.Model.bind(ctx)()
	if can.Probe != nil {
		err = can.Probe(ctx)
	}
	if errors.Is(err, policy.ErrNoServer) {
		return "no server answers", nil
	}
	if err != nil {
		return "", &RefusedError{p.Config.Policy.Under(err)} // for example, the server has a model of another name
	}
	differences := header.Differences(engine.HeaderOf(l.Model.Policy))
	otherWeights := old.Policy.Weights.Changed(l.Model.Policy.Abilities().Description.Weights)
	if l.Model.hasLastWeights(dir) {
		// The log of replies and run.json describe the weights with which the run began. `focus weights` has given the
		// run the present weights since then.
		differences = slices.DeleteFunc(differences, func(d replies.Difference) bool { return d.Part == "weights" })
		otherWeights = ""
	}
	if changed := cmp.Or(describeDifferences(differences), otherWeights); changed != "" {
		return "", &OutputError{otherModel(dir, changed)}
	}
	return "", nil
}
