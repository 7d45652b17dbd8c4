package images

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote"

	"focus/internal/client/service"
)

// answerTimeout is how long a registry may take to begin an answer.
const answerTimeout = time.Minute

// watchedTransport notes whether the last exchange of a pull has shown an outage. The errors of the library have
// no headers, and some of them have only the text of their cause.
type watchedTransport struct {
	*http.Transport

	mu   sync.Mutex
	last *unavailable
}

func newWatchedTransport() *watchedTransport {
	t := remote.DefaultTransport.(*http.Transport).Clone()
	t.ResponseHeaderTimeout = answerTimeout
	return &watchedTransport{Transport: t}
}

// errUnavailable is not temporary for the library, which would ask again and ignore Retry-After.
var errUnavailable = errors.New("the registry is unavailable")

func (t *watchedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := t.Transport.RoundTrip(r)
	if err != nil {
		if !connectionFailed(err) {
			return nil, err
		}
		t.note(&unavailable{error: err})
		return nil, errUnavailable
	}
	if status := answer.StatusCode; status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status >= 500 {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 1000)) // the status is enough
		_ = answer.Body.Close()
		t.note(&unavailable{fmt.Errorf("status %d: %s", status, service.Excerpt(text)), service.RetryAfter(answer.Header)})
		return nil, errUnavailable
	}
	t.note(nil)
	answer.Body = watchedBody{answer.Body, t}
	return answer, nil
}

// connectionFailed reports whether a request may work later. A certificate that is not trusted stays so, and a
// host without an address is a wrong name more often than an outage.
func connectionFailed(err error) bool {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return e.Op != "remote error" // an alert of TLS
	}
	late, ok := errors.AsType[net.Error](err)
	return ok && late.Timeout() || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func (t *watchedTransport) note(u *unavailable) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = u
}

func (t *watchedTransport) outage() *unavailable {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

// watchedBody notes a download that breaks off.
type watchedBody struct {
	io.ReadCloser
	transport *watchedTransport
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.transport.note(&unavailable{error: err})
	}
	return n, err
}
