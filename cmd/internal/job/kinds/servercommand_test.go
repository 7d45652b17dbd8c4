package kinds

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
)

func TestTheCommandOfAServerHasTheRevision(t *testing.T) {
	assert.Equal(t, "vllm serve org/model --revision v2", serverCommand("org/model@v2"))
}

func TestNoServerIsAdvisedForABrokenFolder(t *testing.T) {
	for want, folder := range map[string]fstest.MapFS{"at byte 2$": {"config.json": {Data: []byte("{,")}}, "does not exist$": {}} {
		assert.Regexp(t, "^mine: .*config.json.*"+want, RunsLocally("mine")(folder))
	}
}
