package hub

import (
	"bytes"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	testCommit = "0123456789abcdef0123456789abcdef01234567"
	testToken  = "hf_secret"
)

// fakeHub speaks the hub's interface for the model org/model. Small files are redirected to
// another path of the hub, large ones to another server, as on huggingface.co.
type fakeHub struct {
	*httptest.Server
	storage *httptest.Server

	mu    sync.Mutex
	files map[string]string
	large map[string]bool
	// gated says that the files need a token.
	gated bool
	// handle replaces the answer to a request for the content of a file if it returns true.
	handle func(w http.ResponseWriter, r *http.Request, file string) bool
	// asked has method, path and range of each request.
	asked []string
	// leaked is true if the storage got a token.
	leaked bool
}

func newHub(t *testing.T) *fakeHub {
	h := &fakeHub{
		files: map[string]string{
			"README.md": "# a model", "config.json": `{"vocab_size": 3}`, "generation_config.json": "{}", "tokenizer_config.json": "{}",
			"tokenizer.json": strings.Repeat("token ", 1000), "model.safetensors": strings.Repeat("weight ", 1000),
			"additional_chat_templates/tool_use.jinja": "{{ tools }}",
		},
		large: map[string]bool{"tokenizer.json": true, "model.safetensors": true},
	}
	hub := http.NewServeMux()
	hub.HandleFunc("GET /api/models/org/model/revision/{revision}", h.info)
	hub.HandleFunc("GET /org/model/resolve/{revision}/{file...}", h.resolve)
	hub.HandleFunc("GET /api/resolve-cache/models/org/model/"+testCommit+"/{file...}", h.content)
	hub.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		refuse(w, http.StatusUnauthorized, "", "Invalid username or password.")
	})
	h.Server = httptest.NewServer(h.log(hub))
	storage := http.NewServeMux()
	storage.HandleFunc("GET /{file...}", h.content)
	h.storage = httptest.NewServer(h.log(storage))
	t.Cleanup(h.Close)
	t.Cleanup(h.storage.Close)
	for _, name := range []string{"HF_TOKEN", "HUGGING_FACE_HUB_TOKEN", "HF_HUB_DISABLE_IMPLICIT_TOKEN", "HF_TOKEN_PATH", "HF_HUB_CACHE", "HUGGINGFACE_HUB_CACHE", "HF_HUB_OFFLINE", "TRANSFORMERS_OFFLINE"} {
		t.Setenv(name, "")
	}
	t.Setenv("HF_HOME", t.TempDir())
	t.Setenv("HF_ENDPOINT", h.URL)
	return h
}

func (h *fakeHub) log(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.mu.Lock()
		h.asked = append(h.asked, strings.TrimSpace(r.Method+" "+r.URL.Path+" "+r.Header.Get("Range")))
		h.leaked = h.leaked || r.Host != h.Listener.Addr().String() && r.Header.Get("Authorization") != ""
		h.mu.Unlock()
		if auth := r.Header.Get("Authorization"); auth != "" && auth != "Bearer "+testToken {
			refuse(w, http.StatusUnauthorized, "", "Invalid credentials in Authorization header")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// downloads returns how often the content of each file was sent.
func (h *fakeHub) downloads() map[string]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := map[string]int{}
	for _, a := range h.asked {
		if path, ok := strings.CutPrefix(a, "GET /"); ok && !strings.Contains(path, "/resolve/") && !strings.Contains(path, "/revision/") {
			n[strings.TrimPrefix(path, "api/resolve-cache/models/org/model/"+testCommit+"/")]++
		}
	}
	return n
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	if code != "" {
		w.Header().Set("X-Error-Code", code)
	}
	w.Header().Set("X-Error-Message", message)
	w.WriteHeader(status)
}

func (h *fakeHub) info(w http.ResponseWriter, r *http.Request) {
	if !slices.Contains([]string{"main", "refs/pr/1", testCommit}, r.PathValue("revision")) {
		refuse(w, http.StatusNotFound, "RevisionNotFound", "Invalid rev id")
		return
	}
	var siblings []map[string]string
	for _, name := range slices.Sorted(maps.Keys(h.files)) {
		siblings = append(siblings, map[string]string{"rfilename": name})
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"sha": testCommit, "siblings": siblings})
}

func (h *fakeHub) resolve(w http.ResponseWriter, r *http.Request) {
	file := r.PathValue("file")
	if h.gated {
		status := http.StatusUnauthorized
		if r.Header.Get("Authorization") != "" {
			status = http.StatusForbidden
		}
		refuse(w, status, "GatedRepo", "Access to model org/model is restricted.")
		return
	}
	w.Header().Set("X-Repo-Commit", testCommit)
	if !h.large[file] {
		w.Header().Set("Location", "/api/resolve-cache/models/org/model/"+testCommit+"/"+file)
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	w.Header().Set("X-Linked-Etag", fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(h.files[file]))))
	w.Header().Set("X-Linked-Size", fmt.Sprint(len(h.files[file])))
	w.Header().Set("Location", h.storage.URL+"/"+file+"?Signature=secret")
	w.WriteHeader(http.StatusFound)
}

func (h *fakeHub) content(w http.ResponseWriter, r *http.Request) {
	file := r.PathValue("file")
	if r.Method == http.MethodGet && h.handle != nil && h.handle(w, r, file) {
		return
	}
	data := []byte(h.files[file])
	w.Header().Set("ETag", `"another-hash"`)
	if !h.large[file] {
		w.Header().Set("X-Repo-Commit", testCommit)
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha1.Sum(fmt.Appendf(nil, "blob %d\x00%s", len(data), data))))
	}
	http.ServeContent(w, r, file, time.Time{}, bytes.NewReader(data))
}
