package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestMissesAroundAFlushSayNothingAboutTheSize(t *testing.T) {
	const size = 200_000
	p := New[string](1<<20, time.Now)
	m := p.Member("x")
	m.Up(1<<20, size)
	allMissed := verdict{bad: true, lost: 1, used: size}
	m.capacity.judge(verdict{good: true, used: size})
	// The server empties its cache before the pool is told.
	m.capacity.judge(allMissed)
	assert.Less(t, m.capacity.tokens(1), size)

	p.Flushed()
	assert.Equal(t, size, m.capacity.tokens(1), "the misses before it")
	m.capacity.judge(allMissed)
	m.capacity.judge(allMissed)
	assert.Equal(t, size, m.capacity.tokens(1), "the misses after it")

	m.capacity.judge(allMissed)
	assert.Less(t, m.capacity.tokens(1), size, "misses that go on")
}
