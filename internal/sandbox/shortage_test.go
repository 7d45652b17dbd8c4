package sandbox

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFewerSandboxesFitLessMemory(t *testing.T) {
	for memory, want := range map[int64]int{100 << 20: 1, 1 << 30: 4, 64 << 30: 16} {
		assert.Equal(t, want, fitting(16, memory), "%d MiB", memory>>20)
	}
}

func TestTheHostOfACommandCannotBeWatched(t *testing.T) {
	warnings := (&Host{isolation: Container}).Problems()
	assert.Len(t, warnings, 1)
	assert.Contains(t, warnings[0], "cannot tell")
}
