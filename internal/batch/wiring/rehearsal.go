package wiring

import (
	"context"
	"errors"
	"fmt"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/batch/engine"
	"focus/internal/turn/opening"
	"focus/policy"
	"focus/rollout"
)

// Rehearsal renders the first prompt of a task and the prompt of a fold, without asking for a reply. So a chat template
// that does not work is found before the job starts.
type Rehearsal struct {
	// Player has the abilities Start and Next.
	Player  engine.Player
	Manager contexts.Manager
	Task    rollout.Task
	// MayBeBad says that the job skips a task whose prompt cannot be rendered.
	MayBeBad bool
	// OfManager and OfPolicy put the name of that part before an error.
	OfManager, OfPolicy func(error) error
	// AfterManager is called if the manager has a rehearsal of its own, and AtStart last. Both get the start of the
	// rollout, and can be nil.
	AfterManager func(rollout.State, []rollout.ToolSchema)
	AtStart      func(rollout.State) error
}

// Run makes the rehearsal. A failure of the environment is no error here, because the job retries such failures.
func (r Rehearsal) Run(ctx context.Context) error {
	can := r.Player.Abilities()
	s, err := can.Start(ctx, r.Task, "rehearsal")
	if bad, ok := errors.AsType[*agent.SetupError](err); ok {
		return r.OfManager(bad)
	}
	if errors.Is(err, opening.ErrEmpty) {
		return err
	}
	if err != nil {
		return nil
	}
	defer agent.Release(s)
	if _, err := can.Next(s); err != nil && (!r.MayBeBad || errors.Is(err, policy.ErrNoPictures)) {
		return r.OfPolicy(fmt.Errorf("render the first prompt: %w", err))
	}
	a, isAgent := r.Player.(Loop)
	if rehearse := contexts.AbilitiesOf(r.Manager).Rehearse; rehearse != nil && isAgent {
		own, err := a.ForTask(&s.Task)
		if err != nil {
			return err
		}
		if err := rehearse(ctx, s, own); err != nil {
			return r.OfManager(err)
		}
		if r.AfterManager != nil {
			r.AfterManager(s, own.Tools(s))
		}
	}
	if r.AtStart != nil {
		return r.AtStart(s)
	}
	return nil
}
