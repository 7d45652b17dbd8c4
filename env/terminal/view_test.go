package terminal

import (
	"context"
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func view(path string) rollout.Action { return call("view", map[string]string{"path": path}) }

func TestViewShowsTheFileAsItIsNow(t *testing.T) {
	dir := t.TempDir()
	e := opened(t, Config{View: true}, dir)
	log := openLog(t, dir).Answers(t.Context(), "a", "0")
	for _, fromLog := range []bool{false, true} {
		p := begin(log, t, e, needsFile)
		p.says("mkdir d; cd d")
		for seed := range 2 {
			file := picturetest.PNG(t, 4, 4, seed)
			p.says("base64 -d >a.png <<<" + base64.StdEncoding.EncodeToString(file))
			shown := p.step(view("a.png")).Observations[0]
			require.Len(t, shown.Pictures, 1, shown.Content)
			got, err := shown.Pictures[0].Bytes()
			require.NoError(t, err)
			assert.Equal(t, file, got)
		}
		require.Equal(t, fromLog, p.Workspace.(*workspace).box == nil)
	}

	p := begin(nil, t, e, needsFile)
	p.says("mkfifo pipe; truncate -s 21M large.png; printf '\\x89PNG\\r\\n\\x1a\\n' >cut.png")
	p.says("base64 -d >thin.png <<<" + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 201, 1, 1)))
	for path, want := range map[string]string{
		"missing": "is no file", "pipe": "is no file", "large.png": "make it smaller", "cut.png": "is cut", "old": "not a picture", "thin.png": "201×1 pixels",
	} {
		tr := p.step(view(path))
		assert.Contains(t, tr.Observations[0].Content, want)
		assert.Equal(t, rollout.FailureVisible, tr.Failure.Class)
	}
}

func TestViewNeedsAModelThatTakesPictures(t *testing.T) {
	for view, want := range map[bool]error{false: nil, true: env.ErrTextOnly} {
		e, err := New(Config{View: view}, Job{})
		require.NoError(t, err)
		assert.Equal(t, view, len(e.Abilities().Tools) == 2)
		assert.ErrorIs(t, e.Abilities().UsePictures(t.Context(), func(context.Context) error { return env.ErrTextOnly }), want)
	}
}
