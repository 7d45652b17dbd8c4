package cmd

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/tidwall/gjson"
)

func TestDoctorSaysWhatAServerCanDo(t *testing.T) {
	always := func(status int, message string) string {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, message, status) }))
		t.Cleanup(srv.Close)
		return srv.URL
	}
	for _, c := range []struct {
		url, want string
		code      int
	}{
		{served(t), `(?s)focus serve.*window +2048.*new weights +with focus weights.*chat route +no.*kind: server`, ExitDone},
		{chatAPI(t, func(gjson.Result) string { return `{"content": "OK"}` }), `(?s)token ids +no.*kind: openai`, ExitProblems},
		{always(503, "Loading model"), "not ready yet.*Loading model", ExitRefused},
		{always(401, "Who are you?"), "key rejected.*Who are you", ExitRefused},
		{always(404, "nothing"), "cannot be used", ExitProblems},
		{"127.0.0.1:1", "does not begin with http://", ExitRefused},
	} {
		code, out, errs := focus(t, "doctor", c.url, "--tokenizer", modelDir)
		assert.Regexp(t, c.want, out+errs)
		assert.Equal(t, c.code, code, c.want)
	}
}
