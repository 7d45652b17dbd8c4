package hub

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestErrors(t *testing.T) {
	for _, c := range []struct {
		name, model string
		token       string
		prepare     func(t *testing.T, h *fakeHub)
		want        string // HOST and HOME are replaced
	}{
		{name: "path", model: "./qwen3", want: "there is no folder ./qwen3: name a folder, or a model such as Qwen/Qwen3-0.6B"},
		{name: "absolute path", model: "/models/qwen3", want: "there is no folder /models/qwen3: "},
		{name: "path in the home folder", model: "~/qwen3", want: "there is no folder ~/qwen3: "},
		{name: "path with several folders", model: "a/b/c", want: "there is no folder a/b/c: "},
		{name: "one word", model: "qwen3", want: "there is no folder qwen3: "},
		{name: "climbs out of the cache", model: "org/model@../../x", want: "there is no folder org/model@../../x: "},
		{name: "similar folder", model: "./modles", want: `; did you mean "models"?`,
			prepare: func(t *testing.T, _ *fakeHub) { require.NoError(t, os.Mkdir("models", 0o777)) }},
		{name: "similar folder of a name", model: "models/qwen4", want: `there is no folder models/qwen4, and HOST has no model of this name that you can read; private models need HF_TOKEN; did you mean "qwen3"?`,
			prepare: func(t *testing.T, _ *fakeHub) { require.NoError(t, os.MkdirAll("models/qwen3", 0o777)) }},
		{name: "file", model: "tokenizer.json", want: "tokenizer.json is a file: name its folder",
			prepare: func(t *testing.T, _ *fakeHub) { require.NoError(t, os.WriteFile("tokenizer.json", nil, 0o666)) }},
		{name: "revision", model: "org/model@v9", want: "org/model has no revision v9"},
		{name: "offline", model: "org/model", want: "the cache HOME/hub does not have all files of org/model, and HF_HUB_OFFLINE is set: unset it, or name a folder",
			prepare: func(t *testing.T, _ *fakeHub) { t.Setenv("HF_HUB_OFFLINE", "1") }},
		{name: "unreachable", model: "org/model", want: "there is no folder org/model, and no model of this name is in the cache or can be downloaded: cannot reach HOST: ",
			prepare: func(_ *testing.T, h *fakeHub) { h.Close() }},
		{name: "gated", model: "org/model", want: "org/model is gated: accept its license on https://huggingface.co/org/model, and set HF_TOKEN to a token of your account",
			prepare: func(_ *testing.T, h *fakeHub) { h.gated = true }},
		{name: "gated for this account", model: "org/model", token: testToken, want: "org/model is gated: accept its license on https://huggingface.co/org/model with the account of the token in HOME/token",
			prepare: func(_ *testing.T, h *fakeHub) { h.gated = true }},
		{name: "wrong token", model: "org/model", token: "hf_old", want: "HOST does not accept the token in HOME/token: replace it or remove it"},
		{name: "no tokenizer.json", model: "org/model", want: "org/model has no tokenizer.json, and focus reads no other tokenizer.",
			prepare: func(_ *testing.T, h *fakeHub) { delete(h.files, "tokenizer.json") }},
		{name: "not a hub", model: "org/model", want: "HF_ENDPOINT is not an address: ",
			prepare: func(t *testing.T, _ *fakeHub) { t.Setenv("HF_ENDPOINT", "huggingface.co") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHub(t)
			t.Chdir(t.TempDir())
			home := os.Getenv("HF_HOME")
			require.NoError(t, os.WriteFile(filepath.Join(home, "token"), []byte(c.token+"\n"), 0o600))
			if c.prepare != nil {
				c.prepare(t, h)
			}
			_, err := Tokenizer(t.Context(), c.model, nil, nil)
			require.Error(t, err)
			want := strings.NewReplacer("HOST", h.Listener.Addr().String(), "HOME", home).Replace(c.want)
			assert.Contains(t, err.Error(), want)
			assert.NotContains(t, err.Error(), "hf_")
		})
	}
}

func TestFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("this system has no /dev/full")
	}
	newHub(t)
	c := patient(t)
	hash, err := c.hash(t.Context(), nameOf("org/model"), "/org/model/resolve/"+testCommit+"/tokenizer.json")
	require.NoError(t, err)
	blobs := filepath.Join(c.cache, "models--org--model", "blobs")
	require.NoError(t, os.MkdirAll(blobs, 0o777))
	require.NoError(t, os.Symlink("/dev/full", filepath.Join(blobs, hash+".incomplete")))
	_, err = c.tokenizer(t)
	require.ErrorContains(t, err, "no space left on device; HF_HUB_CACHE can name another folder than "+c.cache)
}
