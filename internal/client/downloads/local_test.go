package downloads

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestALocalResponseCanBeginBeforeItsRequestHasEnded(t *testing.T) {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stream := http.NewResponseController(w)
		assert.NoError(t, stream.EnableFullDuplex())
		w.Header().Set("Content-Type", "text/event-stream")
		assert.NoError(t, stream.Flush())
		_, err := io.Copy(w, r.Body)
		assert.NoError(t, err)
	}))
	t.Cleanup(echo.Close)
	b := newBrowser(t, nil, Client{
		IsLocal: func(host string) bool { return host == "app" },
		DialLocal: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, echo.Listener.Addr().String())
		},
	})

	// A proxy that waits for the end of the request never answers.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	body, sender := io.Pipe()
	context.AfterFunc(ctx, func() { _ = sender.CloseWithError(ctx.Err()) })
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://app/", body)
	require.NoError(t, err)
	response, err := b.http.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()

	_, err = io.WriteString(sender, "data: late\n\n")
	require.NoError(t, err)
	require.NoError(t, sender.Close())
	got, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, "data: late\n\n", string(got))
}
