package gradients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/notice"
)

func TestEachMethodHasTheVerdictOfTheManual(t *testing.T) {
	stated := statedVerdicts(t)
	for _, m := range methods(t) {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			worst := unbiased
			for _, tr := range m.trials {
				got := tr.measure(t)
				t.Logf("%s\n%s: %s", tr.keys, tr.game.name, got)
				worst = max(worst, got.verdict())
				if stated[m.name] == reverses.String() {
					m.checkWitness(t, got)
				} else {
					assert.False(t, got.warns(notice.GradientBiased), "the job warns of a reversed sign: %v", got.warnings)
				}
			}
			assert.Equal(t, stated[m.name], worst.String(), "the verdict in %s", tablePage)
		})
	}
}

func (tr trial) measure(t *testing.T) measurement {
	if tr.hasLots {
		return tr.enumerateLots(t, tr.game)
	}
	if tr.samples == 0 {
		return tr.enumerate(t, tr.game)
	}
	updates, warnings := tr.sample(t, tr.game, tr.samples, 1)
	m := average(tr.game, updates)
	m.warnings = warnings
	return m
}

// checkWitness checks that a job has reversed a sign, and has told the user what it can know.
func (m method) checkWitness(t *testing.T, got measurement) {
	assert.Equal(t, reverses.String(), got.verdict().String())
	assert.Equal(t, !m.silent, got.warns(notice.GradientBiased), "whether the job warns gradient-biased; it has %v", got.warnings)
	if m.instead != (notice.Code{}) {
		assert.True(t, got.warns(m.instead), "the job does not warn %s; it has %v", m.instead, got.warnings)
	}
}
