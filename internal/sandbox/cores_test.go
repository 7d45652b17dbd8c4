package sandbox

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACommandGetsTheCoresWithTheLeastLoad(t *testing.T) {
	for _, c := range []struct {
		name           string
		load           []int
		n, start, want int
	}{
		{"an idle machine", []int{0, 0, 0, 0}, 1, 2, 2},
		{"a free core before the start", []int{1, 0, 1, 1}, 1, 2, 1},
		{"the best row, and not the best core", []int{0, 5, 1, 1, 5}, 2, 0, 2},
		{"a row across the end", []int{0, 1, 1, 0}, 2, 0, 3},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, leastLoaded(c.load, c.n, c.start)) })
	}
}
