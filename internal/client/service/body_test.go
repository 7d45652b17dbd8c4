package service

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestTheBeginningOfANumberIsNoAnswer(t *testing.T) {
	ctx, client := downloadstest.CutAnswer(t, "0.7")
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://example.com", nil)
	require.NoError(t, err)
	_, err = Send(client, request, "")
	require.ErrorIs(t, err, context.Canceled)
}
