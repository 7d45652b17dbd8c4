//go:build linux

package termtask

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/cgi"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads"
	"focus/internal/client/downloads/downloadstest"
	"focus/internal/sandbox"
	"focus/rollout"
)

// makeDebian writes a repository for apt, whose one package has $version.
const makeDebian = `mkdir -p apt deb/DEBIAN deb/opt
printf 'Package: hello\nVersion: %s\nArchitecture: all\nMaintainer: a\nDescription: a\n' $version >deb/DEBIAN/control
echo hello >deb/opt/hello
dpkg-deb -b --root-owner-group deb apt/hello_$version.deb
{ cat deb/DEBIAN/control; echo "Filename: ./hello_$version.deb"; echo "Size: $(stat -c%s apt/hello_$version.deb)"; echo "SHA256: $(sha256sum <apt/hello_$version.deb | cut -c-64)"; } >apt/Packages
printf 'Date: Mon, 01 Jan 2024 00:00:00 UTC\nValid-Until: Mon, 08 Jan 2024 00:00:00 UTC\nSHA256:\n %s %s Packages\n' \
	"$(sha256sum <apt/Packages | cut -c-64)" "$(stat -c%s apt/Packages)" >apt/Release
`

// makePackages writes a package for each program into the current folder. $1 has the wheels of pytest, and $2 is uv.
const makePackages = `set -e
mkdir -p simple npm package crates/he/ll hello-1.0.0/src
version=1
` + makeDebian + `
for wheel in "$1"/*.whl; do
	name=$(basename "$wheel" | cut -d- -f1 | tr A-Z_ a-z-)
	mkdir "simple/$name" && cp "$wheel" "simple/$name"
done
tar -cf uv.tar -h -C "$(dirname "$2")" uv
echo 'mkdir -p ~/.local/bin && curl -LsSf https://files.example.test/release/uv.tar | tar -xC ~/.local/bin' >install.sh
echo '{"name": "hello", "version": "1.0.0"}' >package/package.json
echo 'console.log("hello")' >package/index.js
tar -czf npm/hello.tgz package
echo '{"name": "hello", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": {"name": "hello", "version": "1.0.0", "dist": {"tarball": "https://files.example.test/npm/hello.tgz"}}}}' >npm/hello
printf '[package]\nname = "hello"\nversion = "1.0.0"\n' >hello-1.0.0/Cargo.toml
echo '// hello' >hello-1.0.0/src/lib.rs
tar -czf crates/hello.crate hello-1.0.0
echo '{"dl": "https://files.example.test/crates/{crate}.crate"}' >crates/config.json
echo '{"name": "hello", "vers": "1.0.0", "deps": [], "features": {}, "cksum": "'$(sha256sum <crates/hello.crate | cut -c-64)'"}' >crates/he/ll/hello
export GIT_CONFIG_GLOBAL=/dev/null
git init -q -b main repo && cd repo && echo hello >hello && git add hello
# With so many branches, git packs its request with gzip.
for i in $(seq 40); do git -c user.name=a -c user.email=a commit -q --allow-empty -m $i && git branch b$i; done
`

// programs starts a web with packages, and returns a runner whose sandboxes have the programs that install them.
func programs(t testing.TB, c sandbox.Config) (*Runner, *downloadstest.Web) {
	wheels := os.Getenv("FOCUS_PYTEST_WHEELS")
	if wheels == "" {
		t.Skip("it runs in .ci/run downloads")
	}
	find := func(name string) string {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		path, err = filepath.EvalSymlinks(path)
		require.NoError(t, err)
		return path
	}
	dir := t.TempDir()
	build := exec.Command("bash", "-c", makePackages, "bash", wheels, find("uv"))
	build.Dir = dir
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	sites := http.NewServeMux()
	sites.Handle("/", http.FileServer(http.Dir(dir)))
	sites.Handle("/release/uv.tar", http.RedirectHandler("https://signed.example.test/uv.tar?signature=1", http.StatusFound))
	sites.Handle("git.example.test/", &cgi.Handler{Path: find("git"), Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}})
	sites.HandleFunc("hub.example.test/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Repo-Commit", strings.Repeat("1", 40))
		w.Header().Set("X-Linked-Etag", `"abc"`)
		w.Header().Set("X-Linked-Size", "6")
		http.Redirect(w, r, "https://signed.example.test/repo/hello?signature="+rand.Text(), http.StatusFound)
	})
	web := downloadstest.Start(t, sites)
	r := runnerWith(t, c)
	r.Base.Image, err = r.Host.System(t.Context(), "")
	require.NoError(t, err)
	rust, err := exec.Command("rustc", "--print", "sysroot").Output()
	require.NoError(t, err)
	node := filepath.Dir(filepath.Dir(find("node")))
	for _, prefix := range []string{strings.TrimSpace(string(rust)), node} {
		if prefix != "/usr" && prefix != "/usr/local" {
			r.Base.ReadOnlyMounts = append(r.Base.ReadOnlyMounts, prefix)
			r.Base.Image.Env = []string{r.Base.Image.Env[0] + ":" + prefix + "/bin"}
		}
	}
	return r, web
}

const (
	// debian gives a sandbox without an image what apt has in one of Debian.
	debian = `mkdir -p /etc/apt/{apt.conf.d,preferences.d,sources.list.d} /var/lib/apt/lists/partial /var/cache/apt/archives/partial \
	/var/lib/dpkg/{info,updates} /var/log/apt
touch /var/lib/dpkg/status
if setpriv --reuid=42 true; then echo _apt:x:42:65534::/:/bin/false >>/etc/passwd; else echo 'APT::Sandbox::User "root";' >/etc/apt/apt.conf; fi
echo 'deb [trusted=yes] http://debian.example.test/apt ./' >/etc/apt/sources.list
`
	// asUser runs the next command as a user who may use sudo. The copies belong to root, as the files of an image do.
	asUser = `mkdir -p /opt/sudo /etc/pam.d && cp /usr/bin/sudo /usr/libexec/sudo/sudoers.so /opt/sudo && chmod 4755 /opt/sudo/sudo
echo 'Path plugin_dir /opt/sudo/' >/etc/sudo.conf
printf '%s required pam_permit.so\n' auth account session >/etc/pam.d/other
printf 'Defaults env_reset\nALL ALL=(ALL) NOPASSWD: ALL\n@includedir /etc/sudoers.d\n' >/etc/sudoers && chmod 440 /etc/sudoers
echo user:x:1000:0::/:/bin/sh >>/etc/passwd
user=$(setpriv --reuid=1000 id -u || echo 0)
visudo -c && PATH=/opt/sudo:$PATH setpriv --reuid=$user `
	withApt = "apt-get update -o APT::Update::Error-Mode=any && apt-get install -y hello && cat /opt/hello"
	withUV  = "curl -LsSf https://files.example.test/install.sh | sh && export PATH=~/.local/bin:$PATH UV_DEFAULT_INDEX=https://pypi.example.test/simple && "
	// usualVerifier has the steps of most verifiers of Terminal-Bench.
	usualVerifier = withApt + " && " + withUV + `echo 'def test(): open("done")' >/tmp/test_a.py && uv tool run pytest -rA /tmp/test_a.py`
)

func TestRealProgramsDownloadOnce(t *testing.T) {
	r, web := programs(t, forTests)
	hub := os.Getenv("FOCUS_HUB_PACKAGES")
	r.Base.ReadOnlyMounts = append(r.Base.ReadOnlyMounts, hub)
	for _, c := range []struct{ name, script, want string }{
		{"apt with HTTPS, under sudo", "sed -i s,http://debian,https://sudo, /etc/apt/sources.list\n" + asUser + `sh -ec 'sudo apt-get update; sudo apt-get install -y hello; sudo apt-get update -o APT::Update::Error-Mode=any
			sudo -i curl -fsS https://sudo.example.test/repo/hello; sudo wget -q https://sudo.example.test/repo/hello'`, "Setting up hello"},
		{"sudo takes no variable from its caller", asUser + `env APT_CONFIG=/mine sudo sh -c 'curl -fsS https://caller.example.test/repo/hello && echo $APT_CONFIG'`, "/apt.conf"},
		{"huggingface_hub", "PYTHONPATH=" + hub + ` HF_ENDPOINT=https://hub.example.test HF_HUB_DISABLE_TELEMETRY=1 python3 -c 'import huggingface_hub as h, huggingface_hub.constants
print(h.constants.HF_HUB_DOWNLOAD_TIMEOUT, h.constants.HF_HUB_ETAG_TIMEOUT, open(h.hf_hub_download("lab/net", "net.bin")).read())'`, "900 900 hello"},
		{"curl", "curl -fsS -r 3-6 https://files.example.test/npm/hello", "ame\""},
		{"wget", "wget -qO- https://files.example.test/package/index.js", `log("hello")`},
		{"Python", `python3 -c 'import urllib.request as u; print(u.urlopen("https://files.example.test/repo/hello").read())'`, "hello"},
		{"pip", "python3 -m pip install -t /tmp/p -i https://pypi.example.test/simple iniconfig", "Successfully installed iniconfig"},
		{"apt, uv and pytest", "touch done && " + usualVerifier, "1 passed"},
		{"npm", `npm install --registry https://npm.example.test/npm/ hello && node -e 'require("hello")'`, "hello"},
		{"cargo", `mkdir src && touch src/lib.rs && printf '[package]\nname = "a"\nversion = "1.0.0"\n[dependencies]\nhello = {version = "1", registry = "a"}' >Cargo.toml &&
			CARGO_REGISTRIES_A_INDEX=sparse+https://crates.example.test/crates/ cargo fetch`, "Downloaded hello"},
		{"git", "git clone https://git.example.test/repo && cat repo/hello && ! git -C repo push origin main:new", "hello"},
		{"git, shallow", "git clone --depth 1 http://git.example.test/repo && cat repo/hello", "hello"},
		{"git, the first protocol", "git -c protocol.version=0 clone https://git.example.test/repo && cat repo/hello", "hello"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := taskOf(t, object{"setup": debian, "test": c.script, "solution": "true"})
			_, err := r.cachedTrial(t.Context(), task)
			require.NoError(t, err)
			asked := web.Asked()
			require.NotEmpty(t, asked)
			require.NotContains(t, strings.Join(asked, " "), "git-receive-pack")
			v := verdictAfter(t, r, task, "true")
			require.EqualValues(t, 1, v.Score, v.Output)
			require.Contains(t, v.Output, c.want)
			require.Empty(t, web.Asked(), "the cache is warm")
		})
	}
}

func TestRealProgramsGetANewIndex(t *testing.T) {
	if os.Getenv("FOCUS_PYTEST_WHEELS") == "" {
		t.Skip("it runs in .ci/run downloads")
	}
	dir := t.TempDir()
	publish := func(version string) {
		build := exec.Command("bash", "-ec", "rm -rf apt; version="+version+"\n"+makeDebian)
		build.Dir = dir
		out, err := build.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	downloadstest.Start(t, http.FileServer(http.Dir(dir)))
	publish("1")
	r := runnerWith(t, forTests)
	_, err := r.cachedTrial(t.Context(), taskOf(t, object{"setup": debian, "test": "apt-get update", "solution": "true"}))
	require.NoError(t, err)
	publish("2")
	v := verdictAfter(t, laterJob(t, r), taskOf(t, object{"setup": debian, "test": withApt, "solution": "true"}), "true")
	require.Contains(t, v.Output, "Setting up hello (2)")
}

func TestRealProgramsAreRefusedByName(t *testing.T) {
	r, web := programs(t, sandbox.Config{})
	_, err := r.Check(t.Context(), taskOf(t, object{"setup": debian, "solution": "true", "test": withApt + `
		python3 -m pip install -i https://pypi.example.test/simple a; npm install --registry https://npm.example.test a; git clone https://git.example.test/a`}))
	require.ErrorContains(t, err, "debian.example.test, git.example.test, npm.example.test, pypi.example.test, and a sandbox has no network")
	require.Empty(t, web.Asked())
}

func TestRealProgramsReachTheServicesOfTheirSandbox(t *testing.T) {
	r, web := programs(t, forAll)
	const script = `echo hello >file; python3 -m http.server 8000 >/dev/null 2>&1 &
until curl -s localhost:8000 >/dev/null; do sleep 0.05; done
echo 127.0.0.1 late late.example.org >>/etc/hosts
for host in localhost 127.0.0.1 127.0.0.2 0.0.0.0 $HOSTNAME late late.example.org; do
	curl -fsS $host:8000/file && curl -fsS --proxytunnel $host:8000/file && wget -qO- $host:8000/file &&
		python3 -c "import urllib.request as u; u.urlopen('http://$host:8000/file')" || exit
done`
	v := verdictAfter(t, r, taskOf(t, object{"test": script, "solution": "true"}), "true")
	require.EqualValues(t, 1, v.Score, v.Output)
	require.Empty(t, web.Asked())
	require.Empty(t, r.Host.DownloadCounts())
}

// ownCPU returns the CPU time of this process, and of the processes that it has waited for.
func ownCPU(b *testing.B) (self, children time.Duration) {
	used := func(who int) time.Duration {
		var usage syscall.Rusage
		require.NoError(b, syscall.Getrusage(who, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return used(syscall.RUSAGE_SELF), used(syscall.RUSAGE_CHILDREN)
}

// The time is that of whole sandboxes, from their start to their verdict. The trial counts as one more.
func BenchmarkUsualVerifierWithAWarmCache(b *testing.B) {
	warm, web := programs(b, forTests)
	row := fmt.Sprintf(`{"setup": %q, "test": %q, "solution": "touch done"}`, debian, usualVerifier)
	task, err := Read(rollout.Task{Row: []byte(row)})
	require.NoError(b, err)
	_, err = warm.Check(b.Context(), task)
	require.NoError(b, err)
	web.Asked()
	// The time of a sandbox is known only when its host has ended.
	host, err := sandbox.New(b.Context(), warm.Host.Config)
	require.NoError(b, err)
	r := &Runner{Host: host, Base: warm.Base}
	selfBefore, childrenBefore := ownCPU(b)
	for b.Loop() {
		box, err := r.Start(b.Context(), task)
		require.NoError(b, err)
		require.NoError(b, box.Put(b.Context(), "/app/done", 0o644, nil))
		v, err := r.Verify(b.Context(), task, box)
		require.NoError(b, err)
		require.EqualValues(b, 1, v.Score, v.Output)
		box.Close()
	}
	require.NoError(b, host.Close())
	self, children := ownCPU(b)
	asked := web.Asked()
	require.Empty(b, asked)
	verdicts := float64(b.N + 1)
	b.ReportMetric((self-selfBefore+children-childrenBefore).Seconds()*1000/verdicts, "cpu-ms/verdict")
	b.ReportMetric((self-selfBefore).Seconds()*1000/verdicts, "focus-cpu-ms/verdict")
	b.ReportMetric(float64(len(asked)), "outside-requests")
}

// Each round fetches a new file over HTTPS into a sandbox, and then takes it from the cache. The site is in this process too.
func BenchmarkFileOf100MB(b *testing.B) {
	const megabytes = 100
	part := bytes.Repeat([]byte("0123456789"), 100_000)
	send := func(w io.Writer) {
		for range megabytes {
			_, _ = w.Write(part)
		}
	}
	want := sha256.New()
	send(want)
	downloadstest.Start(b, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { send(w) }))
	r := runnerWith(b, forAll)
	box, err := r.Host.Open(b.Context(), sandbox.Spec{})
	require.NoError(b, err)
	require.NoError(b, r.LinkModel(b.Context(), &Task{}, box))
	peak := watchMemory()
	b.SetBytes(2 * megabytes * int64(len(part)))
	var rounds int64
	for b.Loop() {
		rounds++
		for range 2 {
			got, err := box.Shell(b.Context(), fmt.Sprintf("curl -fsS https://a.example.test/%d | sha256sum", rounds), time.Hour, 0)
			require.NoError(b, err)
			require.Contains(b, string(got.Output), fmt.Sprintf("%x", want.Sum(nil)))
		}
	}
	grown := float64(peak()) / 1e6
	require.Equal(b, downloads.Counts{"a.example.test": {Fetched: rounds, Cached: rounds}}, r.Host.DownloadCounts())
	require.Less(b, grown, megabytes/4.0)
	b.ReportMetric(grown, "peak-heap-growth-MB")
}

// watchMemory looks at the heap each millisecond. Its result ends that, and returns the most that the heap has grown.
func watchMemory() func() uint64 {
	heap := func() uint64 {
		sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	runtime.GC()
	before := heap()
	most := before
	done := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
				most = max(most, heap())
			}
		}
	})
	return func() uint64 {
		close(done)
		watcher.Wait()
		return most - before
	}
}
