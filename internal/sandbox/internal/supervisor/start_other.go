//go:build !linux

package supervisor

import (
	"context"
	"errors"

	"focus/internal/sandbox/internal/cgroup"
)

// Start refuses, because only Linux has namespaces.
func Start(context.Context, string, cgroup.Group) (*Client, error) {
	return nil, errors.New("only Linux has namespaces")
}

// Probe can try nothing.
func Probe(context.Context, string) Probes { return Probes{} }
