package tally

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The file has each count that a release has stored, with a value of its own.
func TestStoredCountsKeepTheirNamesAndAddUp(t *testing.T) {
	stored, err := os.ReadFile("testdata/counts.json")
	require.NoError(t, err)
	var read, resumed Tally
	require.NoError(t, json.Unmarshal(stored, &read))
	resumed.Add(&read)
	written, err := json.Marshal(resumed)
	require.NoError(t, err)
	assert.JSONEq(t, string(stored), string(written))
}
