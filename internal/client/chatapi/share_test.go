package chatapi

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAShareTakesEffectAsRequestsEnd(t *testing.T) {
	c := &Client{open: make(chan struct{}, 8)}
	begin := func() (n int) {
		for ; len(c.open) < cap(c.open); n++ {
			c.open <- struct{}{}
		}
		return n
	}
	c.Share(0.5)
	assert.Equal(t, 4, begin())
	c.Share(0)
	for _, want := range []int{0, 0, 0, 1} {
		c.releaseSlot()
		assert.Equal(t, want, begin())
	}
	c.Share(1)
	assert.Equal(t, 7, begin())
}
