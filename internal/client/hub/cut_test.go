package hub

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestACancelledDownloadCanBeContinued(t *testing.T) {
	newHub(t)
	ctx, cutting := downloadstest.CutAnswer(t, "the first half")
	c := patient(t)
	c.endpoint = "https://example.com"
	c.http = cutting
	blob := filepath.Join(t.TempDir(), "hash")
	require.ErrorIs(t, c.fetch(ctx, nameOf("org/model"), "/file", blob), context.Canceled)
	require.Equal(t, "the first half", read(t, blob+".incomplete"))
}
