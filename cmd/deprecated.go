package cmd

import (
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/internal/config"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [RegisterCompactor], which builds the trigger.
func TriggerOf(r *Registry, d job.Deps, s config.Section) (contexts.Trigger, error) {
	if !s.Given() {
		return nil, nil
	}
	return r.Triggers.Build(d, s)
}
