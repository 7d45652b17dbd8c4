package server

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNetworkSendsItsKeyOverItsTransport(t *testing.T) {
	var got string
	n := network{apiKey: "key", transport: transportFunc(func(r *http.Request) (*http.Response, error) {
		got = r.Header.Get("Authorization")
		return status(http.StatusOK)(r)
	})}
	conn, err := n.connect("http://a")
	require.NoError(t, err)
	require.NoError(t, conn.Call(t.Context(), "/health", nil, nil))
	require.Equal(t, "Bearer key", got)
	_, err = n.connect("ftp://a")
	require.Error(t, err)
}
