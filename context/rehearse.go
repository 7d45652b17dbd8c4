package contexts

import (
	"context"
	"errors"
	"fmt"

	"focus/env"
	"focus/rollout"
)

// rehearse makes the agent of a fold and renders its first prompt with its tools. So a
// chat template that cannot show tools is found before the run.
func (m *Summarize) rehearse(ctx context.Context, rs rollout.State, a Agent) (err error) {
	ws, err := m.workspace(ctx, Compaction{Rollout: rs, Workspace: rs.Workspace})
	if err != nil {
		return err
	}
	if m.cfg.FoldWorkspace != nil && ws != nil {
		defer func() { err = errors.Join(err, ws.Close()) }()
	}
	folds := foldEnv{ToolEnv: foldTools()}
	if _, ok := ws.(env.Store); ok && !m.cfg.Guided {
		folds.ToolEnv = m.withStore
	}
	if _, err := a.Derive(folds, Derivation{Sampling: m.cfg.Sampling, MaxTokens: m.maxNotesTokens(a)}); err != nil {
		return fmt.Errorf("begin a fold: %w", err)
	}
	seed := []rollout.Message{rollout.System(m.cfg.Instruction), rollout.User(m.cfg.TranscriptTemplate)}
	if _, err := a.Policy().Prepare(seed, folds.Abilities().Tools); err != nil {
		return fmt.Errorf("render the first prompt of a fold: %w", err)
	}
	return nil
}
