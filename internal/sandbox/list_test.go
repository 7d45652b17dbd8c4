package sandbox_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
)

func TestListAndMove(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sum := sh(t, b, `mkdir -p 'a[1]/b' bin/folder; echo x >'a[1]/b/c'; mkfifo 'a[1]/pipe'; ln -s ../a bin/link; mkdir deep; ln -s ../bin deep/other
touch bin/text bin/run; chmod +x bin/run; sha256sum <'a[1]/b/c'`)

	got, err := b.ListPaths(t.Context(), time.Unix(0, 0), "/app/a[1]", "/app/deep/other/link", "/app/missing")
	require.NoError(t, err)
	want := []string{"/app/a[1]", "/app/a[1]/b", "/app/a[1]/b/c", "/app/a[1]/pipe", "/app/deep/other/link"}
	assert.Equal(t, want, slices.Sorted(maps.Keys(got)))
	assert.Equal(t, sum[:64], got["/app/a[1]/b/c"].Content)
	assert.Equal(t, "/app/a", got["/app/deep/other/link"].Target)

	require.NoError(t, b.Move(t.Context(), "/app/bin", "/srv/new/bin"))
	got, err = b.List(t.Context(), []sandbox.Pattern{{Glob: "/app/bin/*"}, {Glob: "/srv/*/bin/*", Program: true}}, time.Now().Add(time.Hour))
	require.NoError(t, err)
	assert.Equal(t, []string{"/srv/new/bin/link", "/srv/new/bin/run"}, slices.Sorted(maps.Keys(got)))
	assert.Equal(t, 1, got["/srv/new/bin/run"].Pattern)
	assert.False(t, got["/srv/new/bin/run"].Recent)
}
