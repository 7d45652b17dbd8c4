package chatapi

import (
	"context"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestACancelledStreamIsNotForwarded(t *testing.T) {
	ctx, client := downloadstest.CutAnswer(t, "data: {}\n\n")
	c := &Client{Name: "https://example.com", url: &url.URL{}, http: client}
	require.ErrorIs(t, c.sendRaw(ctx, RawRequest{Route: "/chat/completions"}).err, context.Canceled)
}
