package downloads

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

const (
	// maxText is the most bytes of the address and the headers that a site gets.
	maxText = 8 << 10
	// maxGitBody has room for about 20,000 wanted commits.
	maxGitBody = 1 << 20
	maxGitLine = 600
	gitRequest = "application/x-git-upload-pack-request"
)

// request is all that a site gets of a client's request.
type request struct {
	method              string
	url                 *url.URL
	accept, gitProtocol string
	// body is empty except for git.
	body []byte
	// askAgain is [Client].AskAgain. The site does not get it.
	askAgain bool
	// edition is [Client].Edition. The site does not get it either.
	edition Edition
}

// key names the answer to a request.
func (r request) key() string {
	text := fmt.Appendf(nil, "%q %q %q %q %q", r.method, r.url, r.accept, r.gitProtocol, r.body)
	if r.edition != firstEdition {
		text = fmt.Appendf(text, " %d", r.edition)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// site has the scheme and the port too: that https://example.org works says nothing about its port 81.
func (r request) site() string { return r.url.Scheme + "://" + r.url.Host }

// header has nothing that the key lacks. Without Range and If-Modified-Since, the site sends the whole file.
func (r request) header() http.Header {
	h := http.Header{"Accept": {r.accept}, "User-Agent": {"focus"}}
	if r.gitProtocol != "" {
		h.Set("Git-Protocol", r.gitProtocol)
	}
	if r.method == http.MethodPost {
		h.Set("Content-Type", gitRequest)
	}
	if r.method == http.MethodPost || r.url.RawQuery == "service=git-upload-pack" {
		h.Set("User-Agent", "git/2 (focus)") // some sites send other clients a web page
	}
	return h
}

// normalURL returns an address without credentials, and with one spelling of its site.
func normalURL(u url.URL) *url.URL {
	defaultPort := "80"
	if u.Scheme == "https" {
		defaultPort = "443"
	}
	u.Host = net.JoinHostPort(normalHost(u.Hostname()), cmp.Or(u.Port(), defaultPort))
	u.Host = strings.TrimSuffix(u.Host, ":"+defaultPort)
	u.Path = cmp.Or(u.Path, "/")
	u.User = nil
	u.Fragment = ""
	return &u
}

// readRequest takes what a site may get from a client's request, and refuses one that does not only read.
func readRequest(from *http.Request) (r request, failed *Failure) {
	r = request{
		method: from.Method, url: normalURL(*from.URL),
		accept: cmp.Or(strings.Join(from.Header.Values("Accept"), ", "), "*/*"), gitProtocol: from.Header.Get("Git-Protocol"),
	}
	switch {
	case r.url.Scheme != "http" && r.url.Scheme != "https" || from.Header.Get("Upgrade") == "websocket":
		return r, failure(Forbidden, "only HTTP and HTTPS are possible")
	case len(r.url.String())+len(r.accept)+len(r.gitProtocol) > maxText:
		return r, failure(Forbidden, "the request is too long")
	case r.url.RawQuery == "service=git-receive-pack": // a push begins with this GET
		return r, failure(Forbidden, "only downloads are possible, and a push is none")
	case (r.method == http.MethodGet || r.method == http.MethodHead) && from.ContentLength == 0:
		return r, nil
	case r.method == http.MethodPost && strings.HasSuffix(r.url.Path, "/git-upload-pack") && from.Header.Get("Content-Type") == gitRequest:
		r.body = readGitBody(from)
		if isGitFetch(r.body) {
			return r, nil
		}
	}
	return r, failure(Forbidden, "only downloads are possible, and this %.10s is none", r.method)
}

// readGitBody returns nil for a body that is broken or too long.
func readGitBody(from *http.Request) []byte {
	var body io.Reader = from.Body
	if from.Header.Get("Content-Encoding") == "gzip" {
		unpacked, err := gzip.NewReader(body)
		if err != nil {
			return nil
		}
		body = unpacked
	}
	text, err := io.ReadAll(io.LimitReader(body, maxGitBody+1))
	if err != nil || len(text) > maxGitBody {
		return nil
	}
	return text
}

// gitLine has the lines that a client of git-upload-pack sends, by gitprotocol-pack(5) and gitprotocol-v2(5).
var gitLine = lazyregexp.New(`^(command=(ls-refs|fetch|bundle-uri)|done|peel|symrefs|unborn|thin-pack|no-progress|include-tag|ofs-delta|` +
	`deepen-relative|sideband-all|wait-for-done|(agent|object-format|session-id)=[ -~]+|` +
	`(want|have|shallow|deepen|deepen-since|deepen-not|filter|want-ref|ref-prefix|packfile-uris) .*)\n?$`)

// isGitFetch reports whether a body is a request of `git fetch`, so that no file can be sent under its name.
func isGitFetch(body []byte) bool {
	const prefix = 4 // the hex digits of a line's length, which counts them too
	for rest := bytes.NewBuffer(body); rest.Len() >= prefix; {
		length, err := strconv.ParseUint(string(rest.Next(prefix)), 16, 16)
		if err != nil || length > maxGitLine || int(length)-prefix > rest.Len() {
			return false
		}
		// A smaller length marks the end of a section.
		if length > prefix && !gitLine.Match(rest.Next(int(length)-prefix)) {
			return false
		}
		if rest.Len() == 0 {
			return true
		}
	}
	return false
}
