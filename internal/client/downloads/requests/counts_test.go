package requests

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCountsAreBounded(t *testing.T) {
	var counts Counts
	for i := range maxHosts + 5 {
		counts.Add(Counts{strconv.Itoa(i): {Failed: 1}})
	}
	counts.Add(Counts{"0": {1, 2, 3, 4}})
	require.Equal(t, Count{1, 2, 4, 4}, counts["0"])
	require.Equal(t, Count{Failed: 5}, counts["others"])
}
