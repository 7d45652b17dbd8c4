package picturesource

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestACancelledDownloadIsNoPicture(t *testing.T) {
	ctx, client := downloadstest.CutAnswer(t, "the first half")
	_, err := get(ctx, client, "https://example.com")
	require.ErrorIs(t, err, ErrUnavailable)
	require.ErrorIs(t, err, context.Canceled)
}
