package jobs

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

func TestDoctorSaysWhatAServerCanDo(t *testing.T) {
	slowtest.Mark(t)
	always := func(status int, message string) string {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, message, status) }))
		t.Cleanup(srv.Close)
		return srv.URL
	}
	for _, c := range []struct {
		name, url, want string
		code            int
	}{
		{"a chat API", chatAPI(t, func(gjson.Result) string { return `{"content": "OK"}` }), `(?s)token ids +no.*kind: openai`, cmd.ExitProblems},
		{"still loading", always(503, "Loading model"), "not ready yet.*Loading model", cmd.ExitRefused},
		{"a wrong key", always(401, "Who are you?"), "key rejected.*Who are you", cmd.ExitRefused},
		{"another service", always(404, "nothing"), "cannot be used", cmd.ExitProblems},
		{"no scheme", "127.0.0.1:1", "does not begin with http://", cmd.ExitRefused},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, out, errs := focus(t, "doctor", c.url, "--tokenizer", modelDir)
			assert.Regexp(t, c.want, out+errs)
			assert.Equal(t, c.code, code)
		})
	}
}

func TestDoctorKnowsTheEmbeddedModel(t *testing.T) {
	slowtest.Mark(t)
	code, out, _ := focus(t, "doctor", served(t))
	assert.Regexp(t, `(?s)can be used for training.*focus serve.*window +2048.*new weights +with focus weights.*passed at temperature 1.5.*chat route +no.*kind: server`, out)
	assert.Equal(t, cmd.ExitDone, code)
}

func TestDoctorGivesNoVerdictWithoutATokenizer(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/models" {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = w.Write([]byte(`{"data":[{"id":"/no/such/model","max_model_len":64}]}`)) // doctor would report it
	}))
	defer other.Close()
	code, out, _ := focus(t, "doctor", other.URL)
	assert.Regexp(t, "(?s)verdict +none yet.*not tried.*--tokenizer", out)
	assert.Equal(t, cmd.ExitRefused, code)
}

func TestServeTakesNoOrdersUnderAForeignName(t *testing.T) {
	url := served(t)
	for _, c := range []struct {
		host string
		want int
	}{
		{"other.example:80", http.StatusForbidden},
		{"localhost:80", http.StatusOK},
		{"[::1]:80", http.StatusOK},
	} {
		t.Run(c.host, func(t *testing.T) {
			for _, route := range []string{"/update_weight_version", "/pause", "/resume"} {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+route, strings.NewReader(`{"new_version": "x"}`))
				require.NoError(t, err)
				r.Host, r.Header = c.host, http.Header{"Origin": {"http://" + c.host}, "Content-Type": {"application/json"}}
				answer, err := http.DefaultClient.Do(r)
				require.NoError(t, err)
				require.NoError(t, answer.Body.Close())
				assert.Equal(t, c.want, answer.StatusCode, c.host+route)
			}
		})
	}
}
