package dialect

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// pages is a server that has only these routes.
type pages map[string]string

func (p pages) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if text, found := p[r.URL.Path]; found {
		w.Body.WriteString(text)
	} else {
		w.WriteHeader(http.StatusNotFound)
	}
	return w.Result(), nil
}

func TestSGLangAndItsRouterAreEachAskedByTheirOwnRoutes(t *testing.T) {
	const model, server = `{"model_path":"/models/a","weight_version":"7"}`, `{"version":"1.0.1","max_req_input_len":99}`
	for name, routes := range map[string]pages{
		"a server": {"/v1/models": `{"data":[{"id":"a","owned_by":"sglang"}]}`, "/model_info": model, "/server_info": server},
		"a router": {"/v1/models": `{"data":[{"id":"a","owned_by":"local"}]}`, "/workers": `{"workers":[]}`, "/get_model_info": model, "/get_server_info": server},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := NewConn("http://127.0.0.1:9", routes)
			require.NoError(t, err)
			id, err := Identify(t.Context(), c, Wanted{})
			require.NoError(t, err)
			require.Equal(t, []any{"/models/a", "1.0.1", 99}, []any{id.ModelPath, id.Version, id.Window})
			weights, err := id.Dialect.Weights(t.Context(), c)
			require.NoError(t, err)
			require.Equal(t, "7", weights)
		})
	}
}
