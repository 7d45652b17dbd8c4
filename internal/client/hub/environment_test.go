package hub

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVariablesOfHuggingfaceHub(t *testing.T) {
	newHub(t)
	dir := t.TempDir()
	t.Setenv("SCRATCH", dir)
	t.Setenv("HF_HOME", "${SCRATCH}/$FOCUS_NOT_SET")
	t.Setenv("HUGGING_FACE_HUB_TOKEN", testToken)
	require.Equal(t, dir+"/$FOCUS_NOT_SET/hub", patient(t).cache)
	require.Equal(t, testToken, patient(t).token)
	t.Setenv("HF_HUB_DISABLE_IMPLICIT_TOKEN", "1")
	require.Empty(t, patient(t).token)
}

func TestBusyHubIsAskedAgain(t *testing.T) {
	h := newHub(t)
	var asked atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) < 3 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		h.Config.Handler.ServeHTTP(w, r)
	}))
	defer front.Close()
	t.Setenv("HF_ENDPOINT", front.URL)
	folder, err := patient(t).tokenizer(t)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(folder, tokenizerFile))
}

func TestLocksCanBeShared(t *testing.T) {
	newHub(t)
	c := patient(t)
	_, err := c.tokenizer(t)
	require.NoError(t, err)
	locks, err := filepath.Glob(filepath.Join(c.cache, ".locks", "*", "*.lock"))
	require.NoError(t, err)
	info, err := os.Stat(locks[0])
	require.NoError(t, err)
	require.EqualValues(t, 0o664, info.Mode().Perm())
}

// A path such as runs/step9 has the form of a name on the hub.
func TestMissingFolderIsCalledThat(t *testing.T) {
	newHub(t)
	t.Chdir(t.TempDir())
	forbidden := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer forbidden.Close()
	t.Setenv("HF_ENDPOINT", forbidden.URL)
	for _, offline := range []string{"0", "1"} {
		t.Setenv("HF_HUB_OFFLINE", offline)
		_, err := Checkpoint(t.Context(), "runs/step9", nil, nil, anyModel)
		require.Regexp(t, "^there is no folder runs/step9, and ", err)
	}
}
