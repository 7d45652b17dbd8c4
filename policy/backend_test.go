package policy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
)

type emptyFleet struct{ policy.UnimplementedBackend }

func (emptyFleet) Servers() (servers []policy.Server, managed bool) { return nil, true }

func TestAnEmptyListOfServersIsStillManaged(t *testing.T) {
	require.True(t, policy.Abilities{Backend: emptyFleet{}}.HasServers())
	require.False(t, policy.Abilities{Backend: policy.UnimplementedBackend{}}.HasServers())
	require.False(t, policy.Abilities{}.HasServers())
}
