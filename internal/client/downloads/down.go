package downloads

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"focus/internal/fault/blame"
)

// probeLimit is how long a site may take to begin the answer with its start page.
const probeLimit = 10 * time.Second

// Down reports whether a failure is one of a site that may come back, and not one of a single file.
func (f *Failure) Down() bool {
	return f.Cause == Unreachable || f.Cause == Offline || f.Cause == Busy && blame.OfStatus(f.status) == blame.Gone
}

// SiteIsDown reports whether the site of a failed request does not give its start page either. The cache keeps no
// such answer.
func (c *Cache) SiteIsDown(ctx context.Context, f Failure) bool {
	page, err := url.Parse(f.site + "/")
	if err != nil || f.site == "" || !c.upstream.isDown(ctx, *page) {
		return false
	}
	if page.Scheme == "https" {
		return true
	}
	// The client can have chosen HTTP for a site that has only HTTPS.
	page.Scheme = "https"
	return c.upstream.isDown(ctx, *page)
}

func (u *upstream) isDown(ctx context.Context, page url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	answer, failed := u.send(ctx, request{method: http.MethodGet, url: &page, accept: "*/*"})
	if failed != nil {
		return failed.Down()
	}
	_ = answer.Body.Close() // it is not read
	return false
}
