package downloads

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

func newResponse(to *http.Request, status int, header http.Header, body io.ReadCloser, size int64) *http.Response {
	header.Set("Content-Length", strconv.FormatInt(size, 10))
	return &http.Response{Request: to, StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Header: header, Body: body, ContentLength: size}
}

// response tells a client why it gets no answer. The rest of its request may be unread, so the connection ends.
func (f *Failure) response(to *http.Request) *http.Response {
	status := cmp.Or(f.status, http.StatusBadGateway)
	if f.Cause.Refusal() {
		status = http.StatusForbidden // no client tries again after this one
	}
	text := "the sandbox cannot download from " + f.Error() + "\n"
	header := http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "Connection": {"close"}}
	return newResponse(to, status, header, io.NopCloser(strings.NewReader(text)), int64(len(text)))
}

// response gives a client the answer, or the range of it that it asks for. Its body closes the entry.
// A condition such as If-Modified-Since is ignored, so a file in the sandbox never stands in for the answer.
func (e *entry) response(to *http.Request) *http.Response {
	body := func(start, size int64) io.ReadCloser {
		return struct {
			io.Reader
			io.Closer
		}{io.NewSectionReader(e.file, start, size), e}
	}
	if e.Status == http.StatusOK {
		e.Header.Set("Accept-Ranges", "bytes")
	}
	if to.Method == http.MethodHead {
		r := &http.Response{Request: to, StatusCode: e.Status, ProtoMajor: 1, ProtoMinor: 1, Header: e.Header, Body: body(0, 0), ContentLength: -1}
		if size, err := strconv.ParseInt(e.Header.Get("Content-Length"), 10, 64); err == nil {
			r.ContentLength = size
		}
		return r
	}
	start, end, ranged := byteRange(to.Header.Get("Range"), e.Size)
	switch {
	case !ranged || e.Status != http.StatusOK || to.Header.Get("If-Range") != "":
		return newResponse(to, e.Status, e.Header, body(0, e.Size), e.Size)
	case start >= end:
		e.Header.Set("Content-Range", fmt.Sprint("bytes */", e.Size))
		return newResponse(to, http.StatusRequestedRangeNotSatisfiable, e.Header, body(0, 0), 0)
	}
	e.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", start, end-1, e.Size))
	return newResponse(to, http.StatusPartialContent, e.Header, body(start, end-start), end-start)
}

var oneRange = lazyregexp.New(`^bytes=(\d*)-(\d*)$`)

// byteRange reads a header Range with one range. end is the first byte after it. A server may ignore other forms.
func byteRange(header string, size int64) (start, end int64, ok bool) {
	m := oneRange.FindStringSubmatch(header)
	if m == nil {
		return 0, 0, false
	}
	first, noFirst := strconv.ParseInt(m[1], 10, 64)
	last, noLast := strconv.ParseInt(m[2], 10, 64)
	switch {
	case noFirst != nil:
		return max(0, size-last), size, noLast == nil
	case noLast != nil:
		return first, size, true
	}
	return first, min(last+1, size), true
}
