package dialect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"focus/internal/client/service"
)

// Conn sends HTTP requests to one inference server.
type Conn struct {
	// URL is the server's address, which may contain a password. Name is the address without it, for messages.
	URL  *url.URL
	Name string

	rt            http.RoundTripper
	authorization string
	secrets       []func([]byte) []byte
	breaks        *atomic.Int64
	// rank is the data-parallel rank of vLLM that the requests ask for in [rankHeader]. If it is empty, they name none.
	rank string
	// fresh gives each request a connection of its own.
	fresh bool
}

// userinfo matches the user and password of an address, also of one that cannot be parsed.
var userinfo = regexp.MustCompile(`(?s)^(\w+://)?.*@`)

// ParseURL checks the address of a server, and returns it without /v1 at its end.
func ParseURL(address string) (*url.URL, error) {
	shown := userinfo.ReplaceAllString(address, "$1")
	shown, _, _ = strings.Cut(shown, "?")
	if !strings.Contains(address, "://") {
		return nil, fmt.Errorf("%q does not begin with http://, write %q", shown, "http://"+shown)
	}
	u, err := url.Parse(address)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Host == "":
		return nil, fmt.Errorf("%q is not an address; write http://HOST:PORT, and percent-encode a password", shown)
	case u.RawQuery != "" || u.Fragment != "":
		return nil, fmt.Errorf("%q has a query; write http://HOST:PORT", shown)
	}
	u.Path = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), "/v1"), "/")
	return u, nil
}

// NewConn returns a Conn to the server at an address, without contacting it. The user and password of the address
// become basic authentication.
func NewConn(address string, rt http.RoundTripper) (*Conn, error) {
	u, err := ParseURL(address)
	if err != nil {
		return nil, err
	}
	shown := *u
	shown.User = nil
	c := &Conn{URL: u, Name: shown.String(), rt: rt, breaks: new(atomic.Int64)}
	if u.User != nil {
		password, _ := u.User.Password()
		basic := base64.StdEncoding.EncodeToString([]byte(u.User.Username() + ":" + password))
		c.authorization = "Basic " + basic
		c.secrets = append(c.secrets, service.Hiding(basic), service.Hiding(cmp.Or(password, u.User.Username())))
	}
	return c, nil
}

// WithKey returns a copy of c that authenticates with an API key in place of c's own credentials. It returns c if the
// key is empty.
func (c *Conn) WithKey(key string) *Conn {
	if key == "" {
		return c
	}
	with := *c
	with.authorization = "Bearer " + key
	with.secrets = append(slices.Clip(c.secrets), service.Hiding(key))
	return &with
}

// Fresh returns a copy of c that opens a new connection for each request. If several processes listen at the address,
// any of them can then get a request.
func (c *Conn) Fresh() *Conn {
	with := *c
	with.fresh = true
	return &with
}

// Breaks counts the requests that have lost their connection, or got none.
func (c *Conn) Breaks() int64 { return c.breaks.Load() }

// Call sends a request to a route of the server: a POST with the argument in as JSON, or a GET if in is nil. It reads
// the reply into out, which is nil, a *[]byte for the bytes, or a target for JSON.
func (c *Conn) Call(ctx context.Context, path string, in, out any) (err error) {
	var body *buffer
	if in != nil {
		body = new(buffer)
		body.b, err = json.Marshal(in)
		if err != nil {
			return err
		}
	}
	got, err := c.do(ctx, path, body, c.header(), (*buffer).fill)
	if err != nil {
		return err
	}
	defer got.release()
	switch out := out.(type) {
	case nil:
	case *[]byte:
		*out = slices.Clone(got.b)
	default:
		return c.BadReply(json.Unmarshal(got.b, out))
	}
	return nil
}

// header returns the HTTP header of a request. It makes a new one each time, because the transport keeps it.
func (c *Conn) header() http.Header {
	h := http.Header{"Content-Type": {"application/json"}, "User-Agent": {"focus"}}
	if c.authorization != "" {
		h["Authorization"] = []string{c.authorization}
	}
	if c.rank != "" {
		h[rankHeader] = []string{c.rank}
	}
	return h
}

// do sends one HTTP request, and takes over the buffer body. It returns the body of a reply with status 200, which the
// caller releases.
func (c *Conn) do(ctx context.Context, path string, body *buffer, header http.Header, fill func(*buffer, *http.Response) error) (*buffer, error) {
	path, query, _ := strings.Cut(path, "?")
	req := http.Request{
		Method: http.MethodGet, URL: &url.URL{Scheme: c.URL.Scheme, Host: c.URL.Host, Path: c.URL.Path + path, RawQuery: query},
		Host: c.URL.Host, Header: header, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Close: c.fresh,
	}
	if body != nil {
		req.Method = http.MethodPost
		req.Body = &outgoing{*bytes.NewReader(body.b), body}
		req.ContentLength = int64(len(body.b))
	}
	resp, err := c.rt.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return nil, c.noReply(ctx, err)
	}
	out := newBuffer()
	err = cmp.Or(fill(out, resp), resp.Body.Close())
	if err == nil && resp.StatusCode == http.StatusOK {
		return out, nil
	}
	defer out.release()
	if err != nil {
		return nil, c.noReply(ctx, err)
	}
	return nil, c.refusal(resp, out.b)
}
