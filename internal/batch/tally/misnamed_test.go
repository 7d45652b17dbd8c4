package tally

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyANameThatIsKnownToBeWrongIsMisnamed(t *testing.T) {
	for _, c := range []struct {
		played, scored []string
		want           bool
	}{
		{[]string{"x", "o"}, []string{"X"}, true},
		{[]string{"solver", "critic"}, []string{"solvr"}, true},
		{[]string{"my-model"}, []string{"solver", "critic"}, true},
		{[]string{"x"}, []string{"o"}, false},
		{[]string{"agent1"}, []string{"agent2"}, false},
	} {
		var count Tally
		for _, name := range c.played {
			count.agent(name, AgentCount{Scored: 1})
		}
		for _, name := range c.scored {
			count.agent(name, AgentCount{Unmatched: 1})
		}
		assert.Equal(t, c.want, count.MisnamedAgent() != "", c)
	}
}
