package lazyregexp

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestABadPatternFailsATestThatNeverUsesIt(t *testing.T) {
	assert.Panics(t, func() { New("(") })
}

func TestAProgramCompilesAPatternOnceAtItsFirstUse(t *testing.T) {
	bad := uncompiled("(")
	assert.Equal(t, "(", bad.String())
	assert.Panics(t, func() { bad.MatchString("") })

	good := uncompiled(`(\d+) s`)
	assert.Equal(t, []string{"12 s", "12"}, good.FindStringSubmatch("after 12 s"))
	assert.Same(t, good.compiled(), good.compiled())
}
