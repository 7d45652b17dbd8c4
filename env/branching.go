package env

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"focus/rollout"
)

// HashObservations hashes all observations of a transition, and the tools that it names.
func HashObservations(t *rollout.Transition) string {
	b, err := json.Marshal(t.Observations)
	if err != nil {
		return "not JSON: " + err.Error()
	}
	if t.Tools != nil {
		b = fmt.Appendf(b, "%q", t.Tools)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// Branching is how a rollout of an environment can be continued more than once.
type Branching string

const (
	// ByValue: the state is a value, so a branch copies only the workspace.
	ByValue Branching = "value"
	// ByFork: a branch forks the session.
	ByFork Branching = "fork"
	// ByReplay: a branch resets the environment and applies the recorded actions
	// again.
	ByReplay Branching = "replay"
	// RootOnly: a rollout can only branch at its start.
	RootOnly Branching = "root"
)

// Close closes the workspace, and the state if it is an io.Closer.
func (s Session) Close() error {
	var errs []error
	if s.Workspace != nil {
		errs = append(errs, s.Workspace.Close())
	}
	if c, ok := s.State.(io.Closer); ok {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
