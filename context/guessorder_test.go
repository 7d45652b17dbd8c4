package contexts

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheStepOfTheAgentIsFoundUnderAnyModulePath(t *testing.T) {
	for _, module := range []string{"focus", "example.com/team/focus/v2", "example.com/context"} {
		assert.Equal(t, module+"/agent.(*step).", agentsStep(module+"/context.isAgentsGoroutine"))
	}
}
