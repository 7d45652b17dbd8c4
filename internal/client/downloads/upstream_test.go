package downloads

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestACancelledDownloadIsNotKept(t *testing.T) {
	for _, text := range []string{"", "the first half"} {
		ctx, client := downloadstest.CutAnswer(t, text)
		downloadstest.Start(t, says("unused")) // it sets the proxy, so no request leaves the machine
		cache := openCache(t, Config{})
		cache.pauses = nil // another try would have another error
		cache.upstream.proxied.RegisterProtocol("https", client.Transport)
		r := request{method: http.MethodGet, url: &url.URL{Scheme: "https", Host: "example.com"}}
		_, failed := cache.fetch(ctx, r)
		require.Nil(t, cache.lookUp(r))
		require.ErrorContains(t, failed, "the answer broke off")
	}
}
