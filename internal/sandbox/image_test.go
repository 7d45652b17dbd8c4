package sandbox_test

import (
	"archive/tar"
	"bufio"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func host(t testing.TB, c sandbox.Config) *sandbox.Host {
	sandboxtest.Need(t)
	c.Dir = t.TempDir()
	h, err := sandbox.New(t.Context(), c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

func TestImagesOfARegistry(t *testing.T) {
	slowtest.Mark(t)
	h := host(t, sandbox.Config{Cache: 1})
	logins := t.TempDir()
	outside := t.TempDir()
	t.Setenv("PATH", "/usr/bin:/bin")
	t.Setenv("DOCKER_CONFIG", logins)
	var blobs atomic.Int64
	inner := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "b" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			blobs.Add(1)
		}
		inner.ServeHTTP(w, r)
	}))
	defer server.Close()
	at := server.Listener.Addr().String()
	file := func(name string, uid int) sandboxtest.File {
		return sandboxtest.File{Name: name, Mode: 0o644, Uid: uid}
	}
	lower := sandboxtest.Layer(t, file("app/gone", 0), file("app/d/old", 0), file("app/far", 200000))
	pull := func(repository, user string, files ...sandboxtest.File) (sandbox.Image, error) {
		ref, err := name.ParseReference(at + "/" + repository)
		require.NoError(t, err)
		require.NoError(t, remote.Write(ref, sandboxtest.Small(t, user, lower, sandboxtest.Layer(t, files...)), remote.WithAuth(&authn.Basic{Username: "a", Password: "b"})))
		return h.Pull(t.Context(), ref.String())
	}
	require.NoError(t, os.WriteFile(logins+"/config.json", []byte("{}"), 0o600))
	_, err := pull("locked", "")
	require.ErrorIs(t, err, sandbox.ErrImage)
	require.ErrorContains(t, err, "docker login")
	require.NoError(t, os.WriteFile(logins+"/config.json", fmt.Appendf(nil, `{"auths": {%q: {"auth": "YTpi"}}}`, at), 0o600))

	one, err := pull("one", "", file("app/.wh.gone", 0), file("app/d/.wh..wh..opq", 0), file("app/d/new", 0))
	require.NoError(t, err)
	require.NoError(t, os.Chmod(outside, 0o777))
	b := open(t, h, sandbox.Spec{Image: one, ReadOnlyMounts: []string{outside}})
	const look, want = "echo $IMAGE * d/*; stat -c %a /tmp", "small d far d/new\n1777\n"
	require.Equal(t, want, sh(t, b, look))
	saved := save(t, b)
	b.Close()

	before := blobs.Load()
	two, err := pull("two", "", file("app/two", 0))
	require.NoError(t, err)
	require.EqualValues(t, 2, blobs.Load()-before, "only the config and the new layer are fetched")
	layers, err := filepath.Glob(h.Dir + "/images-*/*/app/d/new")
	require.NoError(t, err)
	require.Empty(t, layers, "the cache is full")
	require.Equal(t, want, sh(t, open(t, h, sandbox.Spec{Image: one, From: saved.Name}), look))
	_, err = h.Open(t.Context(), sandbox.Spec{Image: two, From: saved.Name})
	require.ErrorIs(t, err, sandbox.ErrLost)

	_, err = pull("up", "", file("../out", 0))
	require.Error(t, err)
	_, _ = pull("link", "", sandboxtest.File{Name: "l", Typeflag: tar.TypeSymlink, Linkname: outside}, file("l/out", 0))
	require.NoFileExists(t, outside+"/out")

	user, err := pull("user", "user")
	if h.OneUser() {
		require.ErrorContains(t, err, "/etc/subuid")
		return
	}
	require.NoError(t, err)
	require.Equal(t, "1000 50\n/home/user\n65534\n", sh(t, open(t, h, sandbox.Spec{Image: user}), "id -G; echo ~; touch ~/a; stat -c %u far"))
}

func TestADockerfileWithABuilder(t *testing.T) {
	slowtest.Mark(t)
	var notices strings.Builder
	h := host(t, sandbox.Config{Replace: map[string]string{"*": sandboxtest.Base(t)}, Notice: &notices})
	image, err := h.Build(t.Context(), sandbox.Build{For: "task hello", Args: []string{"A=2"}, Context: fstest.MapFS{
		"a":          {Data: []byte("1\n"), Mode: 0o644},
		"Dockerfile": {Data: []byte("FROM localhost/other:1 AS one\nFROM one\nARG A\nCOPY a .\nRUN echo $A >>a && rm /usr/bin/seq\nENV B=3\n")},
	}})
	require.NoError(t, err)
	require.Regexp(t, "^sandbox: namespaces .*\n(warning: .*\n)*building the image of task hello\n$", notices.String())
	require.Equal(t, "1\n2\n3\n", sh(t, open(t, h, sandbox.Spec{Image: image}), "cat a; echo $B; ! command -v seq"))
	_, err = h.Build(t.Context(), sandbox.Build{Context: fstest.MapFS{"Dockerfile": {Data: []byte("FROM localhost/other:1\nRUN false\n")}}})
	require.ErrorIs(t, err, sandbox.ErrImage)
}

// podman asks for lower limits than its defaults, which a machine may not have.
var podman = strings.Fields("podman run --rm -i --network=none --user=0 --ulimit=nofile=4096 --ulimit=nproc=4096 --volume={focus}:/focus:ro --volume={from}:{to}:ro --entrypoint=/focus {image}")

func TestPodmanAsTheCommandWithABuilder(t *testing.T) {
	slowtest.Mark(t)
	h := host(t, sandbox.Config{Command: podman})
	image, err := h.Pull(t.Context(), sandboxtest.Base(t))
	require.NoError(t, err)
	mounted := filepath.Join(t.TempDir(), "mounted")
	require.NoError(t, os.WriteFile(mounted, []byte("a"), 0o644))
	b := open(t, h, sandbox.Spec{Image: image, ReadOnlyMounts: []string{mounted}})
	require.Equal(t, "/app small\n", sh(t, b, "test -s "+mounted+" && echo $PWD $IMAGE; cd /tmp"))
	require.Equal(t, "/tmp\n", sh(t, b, "pwd; sleep 100 &"))
	require.Equal(t, "143\n", sh(t, b, "kill %1; wait $! 2>/dev/null; echo $?"))
	listenIn(t, b)
}

func TestALinkThroughPodmanWithABuilder(t *testing.T) {
	slowtest.Mark(t)
	base := sandboxtest.Base(t)
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") }))
	h := host(t, sandbox.Config{Command: podman, Downloads: sandbox.DownloadsTests})
	image, err := h.Pull(t.Context(), base)
	require.NoError(t, err)
	b := open(t, h, sandbox.Spec{Image: image})
	require.False(t, b.HasNetwork(t.Context()))
	_, err = b.Link(t.Context(), sandbox.LinkSpec{Fresh: true})
	require.NoError(t, err)
	const get = `exec 3<>/dev/tcp/127.0.0.1/${http_proxy##*:}; printf 'GET http://a.example.test/ HTTP/1.0\r\n\r\n' >&3; tail -1 <&3; head -c 10 $SSL_CERT_FILE`
	require.Equal(t, "hello-----BEGIN", sh(t, b, get))
}

func TestTheFilesOfALinkAreNoChanges(t *testing.T) {
	b := open(t, host(t, sandbox.Config{Downloads: sandbox.DownloadsAll}), sandbox.Spec{})
	_, err := b.Link(t.Context(), sandbox.LinkSpec{})
	require.NoError(t, err)
	require.Contains(t, sh(t, b, "cat /etc/sudoers.d/*"), "env_file")
	changes, err := b.Diff(1000, "/root")
	require.NoError(t, err)
	require.Empty(t, changes)
	saved, err := b.SnapshotWithDiffs(t.Context(), 1000)
	require.NoError(t, err)
	require.Empty(t, saved.Changes)

	sh(t, b, "rm -r /etc/sudoers.d; touch /etc/sudoers.d")
	_, err = b.Link(t.Context(), sandbox.LinkSpec{Fresh: true})
	require.NoError(t, err, "a link works without the file for sudo")
}

func TestSudoFollowsTheOpenLink(t *testing.T) {
	b := open(t, host(t, sandbox.Config{Downloads: sandbox.DownloadsAll}), sandbox.Spec{})
	const variables = "cat $(cut -d= -f2 /etc/sudoers.d/*)"
	model, err := b.Link(t.Context(), sandbox.LinkSpec{})
	require.NoError(t, err)
	verifier, err := b.Link(t.Context(), sandbox.LinkSpec{Fresh: true})
	require.NoError(t, err)
	require.Contains(t, sh(t, b, variables), verifier.Env()[0])
	verifier.Close()
	require.Contains(t, sh(t, b, variables), model.Env()[0])
	model.Close()
	require.Empty(t, sh(t, b, "ls /etc/sudoers.d"))

	sh(t, b, "echo Defaults env_file=/etc/environment >/etc/sudoers")
	_, err = b.Link(t.Context(), sandbox.LinkSpec{})
	require.NoError(t, err)
	require.Empty(t, sh(t, b, "ls /etc/sudoers.d"), "the task keeps its own env_file")
}

func TestAListenerInASandbox(t *testing.T) { listenIn(t, open(t, sandboxtest.Host(t), sandbox.Spec{})) }

func listenIn(t *testing.T, b *sandbox.Box) {
	l, err := b.Listen(t.Context(), 8000)
	require.NoError(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			line, _ := bufio.NewReader(c).ReadString('\n')
			_, _ = io.WriteString(c, strings.Repeat(line, 100_000))
			_ = c.Close()
		}
	}()
	require.Equal(t, "100000\n", sh(t, b, "for i in {1..2}; do exec 3<>/dev/tcp/127.0.0.1/8000; echo a >&3; n=$(grep -c a <&3); done; echo $n"))
	require.NoError(t, l.Close())
	<-ended
}
