package tally

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMisfitNamesTheCauseOfTheRows(t *testing.T) {
	for _, c := range []struct {
		name   string
		counts map[string]int
		want   string
	}{
		{"a few turns", map[string]int{"turns.same": 7, "turns.changed": 1, "template_forks": 2}, "^$"},
		{"the program", map[string]int{"turns.first": 2, "turns.changed": 2}, `^the program does not fit: before 2 of 4 turns .*focus help reference/programs.$`},
		{"the template", map[string]int{"turns.first": 2, "turns.same": 2, "template_forks": 2}, "^the chat template .* before 2 of 4 turns.*policy.history"},
		{"both", map[string]int{"turns.changed": 2, "turns.same": 2, "template_forks": 2}, "^the program .*policy.history"},
	} {
		t.Run(c.name, func(t *testing.T) { require.Regexp(t, c.want, Tally{Gateway: c.counts}.Misfit()) })
	}
}
