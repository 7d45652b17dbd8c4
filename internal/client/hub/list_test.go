package hub

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// handlerTransport lets a client ask a handler without a network.
type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

func TestAllFilesOfADataSetAreListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := &client{endpoint: "http://127.0.0.1:1", cache: t.TempDir(), notice: io.Discard, pause: time.Second, stall: time.Minute}
		c.http = &http.Client{Transport: handlerTransport(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != "/api/datasets/org/set/tree/"+testCommit:
				_, _ = fmt.Fprintf(w, `{"sha": %q, "siblings": [{"rfilename": "data/a.csv"}]}`, testCommit)
			case r.URL.Query().Get("cursor") == "":
				w.Header().Set("Link", `<http://127.0.0.1:2`+r.URL.Path+`?recursive=true&cursor=x>; rel="next"`)
				_, _ = io.WriteString(w, `[{"type": "directory", "path": "data"}, {"type": "file", "path": "data/a.csv"}]`)
			case time.Since(began) < 290*time.Second:
				w.Header().Set("RateLimit", `"api";r=0;t=290`)
				w.WriteHeader(http.StatusTooManyRequests)
			default:
				_, _ = io.WriteString(w, `[{"type": "file", "path": "data/b.csv"}]`)
			}
		})}
		d := &Dataset{client: c, name: name{"org/set", testCommit, true}}
		require.NoError(t, c.repo(d.name).replace(".focus/"+testCommit, "data/a.csv"), "the cut list of an earlier release")
		for range 2 {
			require.NoError(t, d.list(t.Context()))
			require.Equal(t, []string{"data/a.csv", "data/b.csv"}, d.Names)
			require.Equal(t, 291*time.Second, time.Since(began))
			c.offline = true
		}
	})
}
