package starts

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfigsThatAreAllowed(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		on     bool
	}{
		{"nothing", Config{}, false},
		{"only root, as an evaluation sets it", Config{Root: true}, false},
		{"a column", Config{Column: "c", Pass: 1}, true},
		{"an earlier run", Config{From: "run", Step: 1}, true},
		{"a column that stays hidden", Config{Column: "c", Root: true}, false},
		{"an earlier run that is not used", Config{From: "run", Root: true}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.NoError(t, c.config.Check())
			require.Equal(t, c.on, c.config.On())
		})
	}
}

func TestConfigsThatAreRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		want   string
	}{
		{"column and from", Config{Column: "c", From: "run"}, "tasks.start: has both"},
		{"a rule without conversations", Config{Step: 2}, "tasks.start: say where"},
		{"a bad pattern", Config{Column: "c", Ignore: "("}, "tasks.start.ignore: "},
		{"a count in place of a share", Config{Column: "c", Pass: 5}, "tasks.start.pass: 5"},
		{"a negative share", Config{Column: "c", Pass: -0.1}, "tasks.start.pass: -0.1"},
		{"a share that is no number", Config{Column: "c", Pass: math.NaN()}, "tasks.start.pass: NaN"},
		{"two problems", Config{Column: "c", Pass: 2, Step: -1}, "5 of 8\ntasks.start.step: -1"},
	} {
		t.Run(c.name, func(t *testing.T) { require.ErrorContains(t, c.config.Check(), c.want) })
	}
}

func TestIgnored(t *testing.T) {
	require.Nil(t, Config{}.Ignored())
	require.Equal(t, "12 ms", Config{Ignore: `\d+ ms`}.Ignored().FindString("took 12 ms"))
}
