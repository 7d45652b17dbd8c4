package shortage

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The rules are those of quota(1): the soft limit holds once its time of grace is over.
func TestQuotaLevel(t *testing.T) {
	const used, now = 70, 1000
	for _, c := range []struct {
		name                  string
		hard, soft, graceEnds uint64
		want                  level
	}{
		{"none", 0, 0, 0, noLimit()},
		{"below the soft limit", 100, 80, 0, level{30, 100}},
		{"within the time of grace", 100, 60, now + 1, level{30, 100}},
		{"after it", 100, 60, now, level{-10, 60}},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, quotaLevel(used, c.hard, c.soft, c.graceEnds, now)) })
	}
}
