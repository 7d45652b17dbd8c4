package server

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/policy/render"
)

func TestValidateNamesEachWrongKey(t *testing.T) {
	err := Config{
		URL: "127.0.0.1:8000", Window: -1, EchoFirst: -1, EchoEvery: -1, Connections: -1, Retries: -1, GenerateTimeout: -1,
		LogprobMode: "x", Backoff: 2, BackoffMax: 1, Render: render.Options{Tokens: "x"},
	}.Validate()
	for _, key := range []string{"url", "logprob_mode", "window", "echo_first", "echo_every", "connections", "retries", "generate_timeout", "backoff_max", "tokens"} {
		assert.ErrorContains(t, err, key+": ")
	}
	assert.ErrorContains(t, Config{}.Validate(), "url: missing")
	for _, url := range []string{"ftp://h", "http://", "http://h/?q=1", "http://h/%zz"} {
		assert.ErrorContains(t, Config{URL: url}.Validate(), "url: ", url)
	}
}

func TestAKeyThatIsNotSetIsRefused(t *testing.T) {
	cfg := Defaults()
	cfg.URL = "http://127.0.0.1:1"
	cfg.APIKeyEnv = "FOCUS_TEST_NO_SUCH_KEY"
	_, err := New(cfg, nil)
	assert.ErrorContains(t, err, "api_key_env: the environment variable FOCUS_TEST_NO_SUCH_KEY is not set")
}
