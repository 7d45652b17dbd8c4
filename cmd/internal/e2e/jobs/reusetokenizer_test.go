package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
)

func TestAReusedRunNamesTheTokenizerOfAServerThatIsOff(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.server = g.serve(func(c *fake.Config) { c.Model = g.folder })
	file := jobFile(t, fmt.Sprintf("policy: {kind: server, url: %q}\ntasks: {count: 2}\nenv: gallery\n%s", g.server.URL, galleryGroup))
	dir := newDir(t)
	want := g.ran(file, dir).Verified.Digest
	require.NoError(t, g.server.Close())

	require.Equal(t, want, g.ran(file, newDir(t), "--reuse", dir).Verified.Digest)
	code, _, errs := g.focus(t.Context(), "replay", dir, string(samplesIn(t, dir)[0].RolloutID))
	require.Equal(t, cmd.ExitDone, code, errs)

	moved := filepath.Join(t.TempDir(), "moved")
	require.NoError(t, os.Rename(g.folder, moved))
	code, _, errs = g.focus(t.Context(), "run", file, "--out", newDir(t), "--reuse", dir)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "without the server, set policy.tokenizer")
	require.Equal(t, want, g.ran(file, newDir(t), "--reuse", dir, "--set", "policy.tokenizer="+moved).Verified.Digest)

	require.NoError(t, os.Rename(moved, g.folder))
	template := filepath.Join(g.folder, "chat_template.jinja")
	text, err := os.ReadFile(template)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(template, append([]byte("Be brief."), text...), 0o644))
	code, _, errs = g.focus(t.Context(), "run", file, "--out", newDir(t), "--reuse", dir)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "the model is not that of")
}
