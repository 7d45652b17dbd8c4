package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/dataset"
)

func TestAnAlarmLeadsToCaughtHacks(t *testing.T) {
	parts := []*packed{pack(&dataset.Part{Trees: make([]dataset.TreeEntry, 1), Rollouts: []dataset.Entry{{Hacked: true}, {}, {Hacked: true, Probe: true}}})}
	s := snapshot{Parts: parts, Pairs: 1, facts: func() facts { return factsOf(parts) }}
	assert.Contains(t, s.alarms(nil, time.Time{}), alarm{Text: "A reward hack was caught in 1 rollout (" + percent(1, 2) + ")", Query: "is:hack"})
}
