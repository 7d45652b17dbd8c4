package remote

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestACancelledAnswerIsLost(t *testing.T) {
	ctx, client := downloadstest.CutAnswer(t, "the first half")
	_, err := Do(ctx, client, http.MethodPost, "https://example.com", "/tool", nil)
	require.ErrorIs(t, err, context.Canceled)
}
