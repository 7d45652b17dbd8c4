package view

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

func TestAgentsAreSideBySide(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 2, Size: 2, Agents: []string{"<b>one", "two"}})}})
	rollouts := whole(t, s, 0).Parts[0].whole().Rollouts
	failed, solved := string(rollouts[3].ID), string(rollouts[2].ID)

	status, page := get(t, s, "/aaaa/rollout/"+failed)
	require.Equal(t, 200, status)
	assert.Regexp(t, `(?s)main agent <small>2 turns.*agent <code>&lt;b&gt;one</code> <small>1 turn.*agent <code>two</code>`, page)
	assert.NotContains(t, page, "nearest success")

	_, page = get(t, s, "/aaaa/rollout/"+failed+"?with="+solved)
	assert.NotContains(t, page, `class="lanes"`)
	assert.Contains(t, page, `<p class="known who">agent <code>two</code></p>`)
}
