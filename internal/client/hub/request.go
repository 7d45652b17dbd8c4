package hub

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"focus/internal/client/service"
	"focus/internal/text/lazyregexp"
)

// send sends a request for a path of the hub, for the bytes from offset on. It returns only
// answers without an error status, and 416, which means that there are no bytes after offset.
//
// It follows redirects itself. The files of the hub are on other servers, which must not get
// the token, and the client of net/http would send it to subdomains.
func (c *client) send(ctx context.Context, n name, method, path string, offset int64) (*http.Response, error) {
	if c.offline {
		return nil, fmt.Errorf("the cache %s does not have all files of %s, and %s", c.cache, n.repo, c.whyOffline)
	}
	address := c.endpoint + path
	for range 10 {
		req, err := http.NewRequestWithContext(ctx, method, address, nil)
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", c.host, service.WithoutURL(err))
		}
		req.Header.Set("User-Agent", "focus")
		req.Header.Set("Accept-Encoding", "identity") // a compressed file would have another hash
		if offset > 0 {
			req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
		}
		if c.token != "" && c.isHub(req.URL) {
			req.Header.Set("Authorization", "Bearer "+c.token)
		}
		resp, err := c.http.Do(req)
		if err != nil {
			return nil, &temporary{fmt.Errorf("cannot reach %s: %w", req.URL.Host, service.WithoutURL(err))}
		}
		next, err := resp.Location()
		if err != nil || resp.StatusCode/100 != 3 || method == http.MethodHead && resp.Header.Get(linkedHash) != "" {
			return c.accept(n, resp)
		}
		resp.Body.Close()
		address = next.String()
	}
	return nil, fmt.Errorf("%s redirects without end", c.host)
}

func (c *client) isHub(u *url.URL) bool {
	origin := u.Scheme + "://" + u.Host
	return origin == publicHub || c.endpoint == origin || strings.HasPrefix(c.endpoint, origin+"/")
}

// accept turns an error status into an error that says what to do.
func (c *client) accept(n name, resp *http.Response) (*http.Response, error) {
	status, code := resp.StatusCode, resp.Header.Get("X-Error-Code")
	if status < 400 || status == http.StatusRequestedRangeNotSatisfiable {
		return resp, nil
	}
	resp.Body.Close()
	switch {
	case !c.isHub(resp.Request.URL): // The signature of the address can be too old.
		return nil, &temporary{fmt.Errorf("%s answered with status %d", resp.Request.URL.Host, status)}
	case status == http.StatusUnauthorized && c.token != "":
		return nil, fmt.Errorf("%s does not accept the token in %s: replace it or remove it; `hf auth login` renews a login that has expired", c.host, c.tokenFrom)
	case code == "GatedRepo" && c.token == "":
		return nil, fmt.Errorf("%s is gated: accept its license on %s/%s, and set HF_TOKEN to a token of your account", n.repo, publicHub, n.page())
	case code == "GatedRepo":
		return nil, fmt.Errorf("%s is gated: accept its license on %s/%s with the account of the token in %s", n.repo, publicHub, n.page(), c.tokenFrom)
	case code == "RevisionNotFound":
		return nil, fmt.Errorf("%s has no revision %s", n.repo, n.revision)
	case n.dataset && (status == http.StatusUnauthorized || status == http.StatusNotFound):
		return nil, &notFound{fmt.Errorf("%s has no dataset %s that you can read; private datasets need HF_TOKEN", c.host, n.repo)}
	case status == http.StatusUnauthorized, status == http.StatusNotFound:
		return nil, fmt.Errorf("%s has no model of this name that you can read; private models need HF_TOKEN", c.host)
	case status == http.StatusTooManyRequests, status == http.StatusRequestTimeout, status >= 500:
		return nil, &temporary{&busy{fmt.Errorf("%s answered with status %d; try again later", c.host, status), askedWait(resp)}}
	}
	return nil, fmt.Errorf("%s refused to send %s (status %d): %s", c.host, n.repo, status, cmp.Or(resp.Header.Get("X-Error-Message"), http.StatusText(status)))
}

// usedUp matches a limit without requests left in the header RateLimit, and has the seconds until it ends.
var usedUp = lazyregexp.New(`\br\s*=\s*0\s*;\s*t\s*=\s*(\d{1,6})`)

// askedWait returns how long the hub wants to be left alone, or 0.
func askedWait(resp *http.Response) time.Duration {
	wait := service.RetryAfter(resp.Header)
	for _, m := range usedUp.FindAllStringSubmatch(strings.Join(resp.Header.Values("RateLimit"), ","), -1) {
		seconds, _ := strconv.Atoi(m[1])
		wait = max(wait, time.Duration(seconds+1)*time.Second) // the hub rounds down
	}
	return wait
}
