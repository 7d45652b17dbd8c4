package hub

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func read(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(b)
}

// patient returns a client that tries again at once.
func patient(t *testing.T) *client {
	c, err := fromEnvironment(nil, nil)
	require.NoError(t, err)
	c.pause = 0
	t.Cleanup(c.http.CloseIdleConnections)
	return c
}

func (c *client) tokenizer(t *testing.T) (string, error) {
	return c.folder(t.Context(), name{repo: "org/model", revision: "main"}, nil)
}

func TestModelIsDownloadedOnce(t *testing.T) {
	h := newHub(t)
	t.Setenv("HF_TOKEN", testToken)
	var notice bytes.Buffer
	dir, err := Tokenizer(t.Context(), "org/model", &notice, nil)
	require.NoError(t, err)
	for _, f := range []string{"config.json", "generation_config.json", "tokenizer_config.json", "tokenizer.json", "additional_chat_templates/tool_use.jinja"} {
		assert.Equal(t, h.files[f], read(t, dir, f), f)
	}
	assert.NoFileExists(t, filepath.Join(dir, "README.md"))
	assert.NoFileExists(t, filepath.Join(dir, "model.safetensors"))
	assert.Contains(t, notice.String(), "downloading org/model from "+h.Listener.Addr().String()+": additional_chat_templates/tool_use.jinja, config.json, ")
	assert.False(t, h.leaked, "the storage got the token")

	root := filepath.Join(os.Getenv("HF_HOME"), "hub", "models--org--model")
	assert.Equal(t, filepath.Join(root, "snapshots", testCommit), dir)
	assert.Equal(t, testCommit, read(t, root, "refs", "main"))

	weights, err := Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
	require.NoError(t, err)
	assert.Equal(t, dir, weights)
	assert.Equal(t, h.files["model.safetensors"], read(t, dir, "model.safetensors"))

	h.Close() // From here on, a request would fail.
	for _, text := range []string{"org/model", "org/model@main", "org/model@" + testCommit, dir} {
		again, err := Checkpoint(t.Context(), text, nil, nil, anyModel)
		require.NoError(t, err, text)
		assert.Equal(t, dir, again, text)
	}
}

func TestRevision(t *testing.T) {
	newHub(t)
	dir, err := Tokenizer(t.Context(), "org/model@refs/pr/1", nil, nil)
	require.NoError(t, err)
	assert.Equal(t, testCommit, read(t, dir, "..", "..", "refs", "refs", "pr", "1"))
}

func TestInterruptedDownloadContinues(t *testing.T) {
	h := newHub(t)
	h.handle = func(w http.ResponseWriter, r *http.Request, file string) bool {
		if file != "tokenizer.json" || r.Header.Get("Range") != "" {
			return false
		}
		w.Header().Set("Content-Length", "6000")
		_, _ = w.Write([]byte(h.files[file][:1000]))
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
	dir, err := patient(t).tokenizer(t)
	require.NoError(t, err)
	assert.Equal(t, h.files["tokenizer.json"], read(t, dir, "tokenizer.json"))
	assert.Contains(t, h.asked, "GET /tokenizer.json bytes=1000-")
}

func TestDownloadThatStallsIsTriedAgain(t *testing.T) {
	h := newHub(t)
	var stalled atomic.Bool
	h.handle = func(_ http.ResponseWriter, r *http.Request, file string) bool {
		if stalled.Swap(true) {
			return false
		}
		<-r.Context().Done()
		return true
	}
	synctest.Test(t, func(t *testing.T) {
		c := patient(t)
		c.http.Transport = handlerTransport(func(w http.ResponseWriter, r *http.Request) {
			server := h.storage
			if c.isHub(r.URL) {
				server = h.Server
			}
			server.Config.Handler.ServeHTTP(w, r)
		})
		began := time.Now()
		_, err := c.tokenizer(t)
		require.NoError(t, err)
		require.Equal(t, c.stall, time.Since(began))
	})
}

// TestPartOfEarlierDownload starts with a file that another process has left.
func TestPartOfEarlierDownload(t *testing.T) {
	whole := newHub(t).files["tokenizer.json"]
	for name, part := range map[string]string{"good": whole[:3000], "damaged": "x" + whole[1:3000], "whole": whole, "too long": whole + "x"} {
		t.Run(name, func(t *testing.T) {
			h := newHub(t)
			c := patient(t)
			hash, err := c.hash(t.Context(), nameOf("org/model"), "/org/model/resolve/"+testCommit+"/tokenizer.json")
			require.NoError(t, err)
			blobs := filepath.Join(c.cache, "models--org--model", "blobs")
			require.NoError(t, os.MkdirAll(blobs, 0o777))
			require.NoError(t, os.WriteFile(filepath.Join(blobs, hash+".incomplete"), []byte(part), 0o666))
			dir, err := c.tokenizer(t)
			require.NoError(t, err)
			assert.Equal(t, h.files["tokenizer.json"], read(t, dir, "tokenizer.json"))
			assert.NoFileExists(t, filepath.Join(blobs, hash+".incomplete"))
		})
	}
}

func nameOf(text string) name {
	n, _ := parseName(text)
	return n
}

func TestWrongContentIsNeverUsed(t *testing.T) {
	h := newHub(t)
	for _, file := range []string{"config.json", "tokenizer.json"} {
		h.handle = func(w http.ResponseWriter, _ *http.Request, f string) bool {
			if f == file {
				_, _ = w.Write([]byte("<html>Please log in</html>"))
			}
			return f == file
		}
		_, err := Tokenizer(t.Context(), "org/model", nil, nil)
		require.ErrorContains(t, err, file+": the downloaded file has the hash ")
		assert.NoFileExists(t, filepath.Join(os.Getenv("HF_HOME"), "hub", "models--org--model", "snapshots", testCommit, file))
	}
}

func TestManyAskAtOnce(t *testing.T) {
	h := newHub(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			dir, err := Tokenizer(t.Context(), "org/model", nil, nil)
			if assert.NoError(t, err) {
				assert.Equal(t, h.files["tokenizer.json"], read(t, dir, "tokenizer.json"))
			}
		})
	}
	wg.Wait()
	for file, n := range h.downloads() {
		assert.Equal(t, 1, n, file)
	}
}

// TestCacheOfPython has a cache with a part of the model's files, as Python leaves it.
func TestCacheOfPython(t *testing.T) {
	h := newHub(t)
	dir, err := Tokenizer(t.Context(), "org/model", nil, nil)
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "..", "..", ".focus")))
	require.NoError(t, os.Remove(filepath.Join(dir, "generation_config.json")))

	t.Setenv("HF_HUB_OFFLINE", "1")
	var notice bytes.Buffer
	again, err := Tokenizer(t.Context(), "org/model", &notice, nil)
	require.NoError(t, err)
	assert.Equal(t, dir, again)
	assert.Contains(t, notice.String(), "org/model: using the files in the cache as they are")

	t.Setenv("HF_HUB_OFFLINE", "")
	_, err = Tokenizer(t.Context(), "org/model", nil, nil)
	require.NoError(t, err)
	assert.Equal(t, h.files["generation_config.json"], read(t, dir, "generation_config.json"))

	// Now the cache knows which files the model has.
	require.NoError(t, os.Remove(filepath.Join(dir, "generation_config.json")))
	t.Setenv("HF_HUB_OFFLINE", "1")
	_, err = Tokenizer(t.Context(), "org/model", nil, nil)
	require.ErrorContains(t, err, "generation_config.json: the cache ")
}
