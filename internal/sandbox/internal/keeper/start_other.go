//go:build !linux

package keeper

import (
	"context"
	"errors"

	"focus/internal/sandbox/internal/cgroup"
)

// Start refuses, because only Linux has namespaces.
func Start(context.Context, string, cgroup.Group) (*Keeper, error) {
	return nil, errors.New("only Linux has namespaces")
}
