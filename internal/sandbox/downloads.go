package sandbox

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"focus/internal/client/downloads"
	"focus/internal/sandbox/internal/initproc"
)

// Who may download, as values of [Config].Downloads. With any other value nobody may.
const (
	// DownloadsTests is for the setup, the reference and the verifier of a task.
	DownloadsTests = "tests"
	// DownloadsAll is also for the model.
	DownloadsAll = "all"
)

const (
	// The port and the folder of a link are the same in all sandboxes, because a shell keeps its variables over
	// snapshots. The port is above those that the kernel hands out.
	linkPort = 61874
	linkDir  = "/.focus/downloads"
	// maxLinkConnections has room for uv, which keeps 50 connections open to each host.
	maxLinkConnections = 256
)

// openCache opens the cache of downloads, if the job allows any.
func (h *Host) openCache() (err error) {
	if h.Downloads != DownloadsTests && h.Downloads != DownloadsAll || h.Harbor != nil {
		return nil
	}
	h.cache, err = downloads.Open(downloads.Config{Dir: filepath.Join(h.Dir, "downloads"), MaxBytes: cmp.Or(h.Cache, defaultCache), Hosts: h.Hosts})
	if err != nil {
		return fmt.Errorf("sandbox.downloads: %w", err)
	}
	return nil
}

// CanDownload reports whether a [Link] leads to a cache. Otherwise it refuses and records all requests.
func (h *Host) CanDownload() bool { return h.cache != nil }

// SiteIsDown is [downloads.Cache.SiteIsDown] for a failure of a [Link].
func (h *Host) SiteIsDown(ctx context.Context, f downloads.Failure) bool {
	return h.cache != nil && h.cache.SiteIsDown(ctx, f)
}

// Editions returns the record of which edition of the download cache each task uses. It needs [Host.CanDownload].
func (h *Host) Editions() *downloads.Editions { return h.cache.Editions() }

// DownloadCounts returns the requests of all sandboxes so far.
func (h *Host) DownloadCounts() downloads.Counts {
	if h.cache == nil {
		return nil
	}
	return h.cache.Counts()
}

// LinkSpec describes a [Link].
type LinkSpec struct {
	// Allows narrows the hosts. It can be nil.
	Allows func(host string) bool
	// Fresh takes a port and a folder that no earlier command can have known. It is for a verifier.
	Fresh bool
	// Remote has hosts that are never the sandbox itself, whatever its /etc/hosts says.
	Remote []string
	// AskAgain is [downloads.Client].AskAgain.
	AskAgain bool
	// Edition is [downloads.Client].Edition.
	Edition downloads.Edition
}

// Link is the way from a sandbox to the cache of downloads. It is in no snapshot.
type Link struct {
	box   *Box
	proxy *downloads.Proxy
	dir   string
	env   []string
	close func() downloads.Report
}

// Link opens a link. Until it is closed, new commands get the variables that lead programs to it.
func (b *Box) Link(ctx context.Context, s LinkSpec) (*Link, error) {
	port := linkPort
	dir := linkDir
	if s.Fresh {
		port = 0
		dir += "-" + rand.Text()
	}
	for name, content := range b.linkFiles(ctx, dir) {
		if err := b.putUnlessEqual(ctx, name, 0o644, content); err != nil {
			return nil, err
		}
	}
	l, err := b.listen(ctx, port, maxLinkConnections)
	if err != nil {
		return nil, err
	}
	names := localNames{b, s.Remote}
	link := &Link{box: b, dir: dir, env: b.linkEnv(l.Addr(), dir, names.read(ctx))}
	if err := b.leadSudoTo(ctx, link); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	link.proxy = downloads.Serve(b.host.cache, l, downloads.Client{
		Allows: s.Allows, IsLocal: names.has, DialLocal: names.dial, AskAgain: s.AskAgain, Edition: s.Edition, Waits: b.tellWait,
	})
	link.close = sync.OnceValue(link.proxy.Close)
	b.linksMu.Lock()
	defer b.linksMu.Unlock()
	b.links = append(b.links, link)
	return link, nil
}

// tellWait keeps the wait for a download out of the time of commands. It depends on the site, on what the cache
// has, and on the load of the host, and the model chooses none of them.
func (b *Box) tellWait(waits bool) {
	// An error has ended the box.
	_, _ = b.call(context.Background(), initproc.OpAwait, waits, nil, nil)
}

// Report says what became of the requests so far.
func (l *Link) Report() downloads.Report { return l.proxy.Report() }

// Close ends the link with its connections, and returns its last report.
func (l *Link) Close() downloads.Report {
	l.box.linksMu.Lock()
	l.box.links = slices.DeleteFunc(l.box.links, func(other *Link) bool { return other == l })
	l.box.linksMu.Unlock()
	report := l.close()
	_ = l.box.leadSudoTo(context.Background(), l.box.OpenLink()) // an error has ended the box
	return report
}

// OpenLink returns the newest link that is open, or nil.
func (b *Box) OpenLink() *Link {
	b.linksMu.Lock()
	defer b.linksMu.Unlock()
	if len(b.links) == 0 {
		return nil
	}
	return b.links[len(b.links)-1]
}

func (b *Box) closeLinks() {
	for l := b.OpenLink(); l != nil; l = b.OpenLink() {
		l.Close()
	}
}

// Env returns the variables of the link. A nil link has none.
func (l *Link) Env() []string {
	if l == nil {
		return nil
	}
	return l.env
}

// HasNetwork reports whether the container of a [Config].Command has a route of its own.
func (b *Box) HasNetwork(ctx context.Context) bool {
	if b.host.isolation != Container {
		return false
	}
	routes, _ := b.Get(ctx, "/proc/net/route", 1<<16) // without the file, it has none
	return bytes.Count(routes, []byte("\n")) > 1      // the first line names the columns
}

// trustVariables name a file of certificates: for OpenSSL, Go and uv, then for each program that ignores the first.
var trustVariables = []string{
	"SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "PIP_CERT", "NODE_EXTRA_CA_CERTS", "GIT_SSL_CAINFO", "CARGO_HTTP_CAINFO",
}

// linkEnv returns the variables that lead programs to a proxy.
func (b *Box) linkEnv(proxy net.Addr, dir string, local hostsFile) []string {
	direct := slices.Concat([]string{"localhost", "127.0.0.1", "0.0.0.0", "::1"}, local.names())
	var env []string
	for _, v := range [][2]string{
		{"http_proxy", "http://" + proxy.String()}, {"https_proxy", "http://" + proxy.String()}, {"no_proxy", strings.Join(direct, ",")},
	} {
		env = append(env, v[0]+"="+v[1], strings.ToUpper(v[0])+"="+v[1])
	}
	// The proxy tries again itself, and a refusal must end a program at once.
	env = append(env, "APT_CONFIG="+dir+"/apt.conf", "PIP_RETRIES=0", "UV_HTTP_RETRIES=0", "npm_config_fetch_retries=0", "CARGO_NET_RETRY=0")
	if b.host.cache == nil {
		return env
	}
	for _, name := range trustVariables {
		env = append(env, name+"="+dir+"/ca.pem")
	}
	// The first byte of a file comes when the cache has all of it. npm's audit is an upload.
	return append(env, "SYSTEM_WGETRC="+dir+"/wgetrc", "npm_config_audit=false",
		"PIP_DEFAULT_TIMEOUT=900", "UV_HTTP_TIMEOUT=900", "CARGO_HTTP_TIMEOUT=900", "npm_config_fetch_timeout=900000",
		"HF_HUB_DOWNLOAD_TIMEOUT=900", "HF_HUB_ETAG_TIMEOUT=900")
}

// sudoersFile is read before the other files of its folder, so that an env_file in those wins.
const sudoersFile = "/etc/sudoers.d/00-focus-downloads"

// leadSudoTo makes sudo set the variables of a link, or none if that is nil.
// An image without sudo gets the file too, because a command can install it.
func (b *Box) leadSudoTo(ctx context.Context, l *Link) (err error) {
	if b.host.cache == nil {
		return nil
	}
	if l == nil || b.sudoHasEnvFile(ctx) {
		err = b.Remove(ctx, sudoersFile)
	} else {
		err = l.putSudoFiles(ctx)
	}
	if errors.Is(err, ErrRefused) {
		return nil // /etc can be read-only, and programs without sudo still download
	}
	return err
}

// sudoHasEnvFile reports whether the task uses that setting itself. sudo reads only one such file.
func (b *Box) sudoHasEnvFile(ctx context.Context) bool {
	rules, _ := b.Get(ctx, "/etc/sudoers", 1<<20) // most images have none
	return bytes.Contains(rules, []byte("env_file"))
}

// putSudoFiles gives sudo the values in a file of root. With env_keep its caller would choose them, and APT_CONFIG
// would turn the right to run `sudo apt-get update` into the right to run anything.
func (l *Link) putSudoFiles(ctx context.Context) error {
	envFile := l.dir + "/sudo.env"
	if err := l.box.putUnlessEqual(ctx, envFile, 0o644, []byte(strings.Join(l.env, "\n")+"\n")); err != nil {
		return err
	}
	// `visudo -c` accepts no other mode.
	return l.box.putUnlessEqual(ctx, sudoersFile, 0o440, []byte("Defaults env_file="+envFile+"\n"))
}

// aptConfig lets apt accept an index from the cache. The index of Debian's security updates expires after a week.
const aptConfig = `Acquire::Retries "0";
Acquire::Check-Valid-Until "false";
Acquire::http::Timeout "900";
Acquire::https::Timeout "900";
`

// linkFiles returns the files that the variables of a link name, by path.
func (b *Box) linkFiles(ctx context.Context, dir string) map[string][]byte {
	files := map[string][]byte{dir + "/apt.conf": []byte(aptConfig)}
	if b.host.cache != nil {
		maps.Copy(files, map[string][]byte{
			dir + "/ca.pem":   slices.Concat(b.host.cache.Authority(), b.ownCertificates(ctx)),
			dir + "/apt.conf": fmt.Appendf(nil, "%sAcquire::https::CaInfo \"%s/ca.pem\";\n", aptConfig, dir),
			dir + "/wgetrc":   fmt.Appendf(nil, "ca_certificate = %s/ca.pem\n", dir),
		})
	}
	return files
}

// ownCertificates returns the certificates that the sandbox trusts without a link to the download cache, such as the
// certificate of a server of its task.
func (b *Box) ownCertificates(ctx context.Context) (all []byte) {
	paths := []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"}
	for _, variable := range slices.Concat(b.defaults.Env, b.spec.Image.Env) {
		if name, path, _ := strings.Cut(variable, "="); slices.Contains(trustVariables, name) && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		text, _ := b.Get(ctx, path, 1<<20) // most images lack one of them
		// One block that is broken would make some programs refuse the whole file.
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			all = append(all, pem.EncodeToMemory(block)...)
		}
	}
	return all
}

// putUnlessEqual leaves a file alone that has the content, so that the next snapshot need not store it again.
func (b *Box) putUnlessEqual(ctx context.Context, name string, mode fs.FileMode, content []byte) error {
	old, err := b.Get(ctx, name, int64(len(content)))
	if err == nil && bytes.Equal(old, content) {
		return nil
	}
	if err != nil && !errors.Is(err, ErrRefused) {
		return err
	}
	return b.Put(ctx, name, mode, content)
}
