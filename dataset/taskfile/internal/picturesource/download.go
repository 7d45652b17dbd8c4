package picturesource

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"focus/internal/client/service"
	"focus/internal/fault/backoff"
)

const (
	// downloadTimeout limits one attempt to download an image, with its redirects and its body.
	downloadTimeout = 30 * time.Second
	attempts        = 3
)

// ErrUnavailable says that a download has failed for a reason that may pass, so its row may be good.
var ErrUnavailable = errors.New("the download of the image has failed")

// Download fetches the bytes of an image that is given as a URL. It does nothing for other sources.
func (s *Source) Download(ctx context.Context, client *http.Client) (err error) {
	if s.Kind != Address || s.data != nil {
		return nil
	}
	waits := backoff.Doubling{First: time.Second, Longest: 10 * time.Second}
	for failures := 0; ; failures++ {
		s.data, err = get(ctx, client, strings.TrimSpace(s.Text))
		if !errors.Is(err, ErrUnavailable) || failures+1 == attempts || waits.Wait(ctx, failures, 0) != nil {
			return err
		}
	}
}

// get downloads an image. It leaves the address out of its errors, because a signed address is a secret.
func get(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, fmt.Errorf("the address of the image is not valid (%w): correct it", service.WithoutURL(err))
	}
	response, err := client.Do(request)
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		return nil, fmt.Errorf("the host %q of the image does not exist: correct the address", dns.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, service.WithoutURL(err))
	}
	defer func() { _ = response.Body.Close() }() // an error of Close does not change what was read
	switch status := response.StatusCode; {
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout:
		return nil, fmt.Errorf("%w: its server answers with status %d", ErrUnavailable, status)
	case status != http.StatusOK:
		return nil, fmt.Errorf("the server of the image answers with status %d: correct the address", status)
	}
	data, err := readBounded(service.WholeBody(ctx, response.Body))
	if err != nil && !errors.Is(err, errLarge) {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return data, err
}
