package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const repository = "../../.."

func TestTheStubsAreCurrent(t *testing.T) {
	from := newSource(repository)
	for _, s := range stubs() {
		classes, err := translate(from, s)
		require.NoError(t, err)
		stored, err := os.ReadFile(filepath.Join(repository, s.path))
		require.NoError(t, err)
		assert.Equal(t, string(format(s, classes)), string(stored), "%s is not current: run .ci/generate", s.path)
	}
}
