package dialect

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"sync"

	"focus/rollout"
)

// decodedExperts has the routed experts that were decoded from the body of a reply, or the error of decoding them. It
// is zero if the body has none.
type decodedExperts struct {
	rollout.Array
	err error
}

var bodyReaders = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 32<<10) }}

// fillWithoutExperts reads the body of a reply into b, but decodes the routed experts while they arrive, and leaves an
// empty string in their place. That saves memory: their base64 text is up to five times as large as the result, and
// many replies come at once.
func (b *buffer) fillWithoutExperts(resp *http.Response, decode func(io.Reader) (rollout.Array, error)) error {
	in := bodyReaders.Get().(*bufio.Reader)
	in.Reset(resp.Body)
	defer func() {
		in.Reset(nil)
		bodyReaders.Put(in)
	}()
	for len(b.b) <= maxBody {
		part, err := in.ReadSlice('"')
		b.b = append(b.b, part...)
		switch {
		case err == io.EOF:
			return nil
		case err != nil && err != bufio.ErrBufferFull:
			return err
		case !opensExperts(b.b):
			continue
		}
		text := &quoted{in: in}
		if first, _ := in.Peek(1); string(first) != `"` { // if Peek fails, the next read returns the error
			b.experts.Array, b.experts.err = decode(base64.NewDecoder(base64.StdEncoding, text))
		}
		if _, err := io.Copy(io.Discard, text); err != nil {
			return err
		}
		b.b = append(b.b, '"')
	}
	return fmt.Errorf("the reply has more than %d bytes", maxBody)
}

// opensExperts reports whether body ends with the key "routed_experts" and the quote that opens its value. A text that
// the model has sampled cannot end in this way, because its quotes are escaped.
func opensExperts(body []byte) bool {
	body, quote := bytes.CutSuffix(body, []byte(`"`))
	body, colon := bytes.CutSuffix(bytes.TrimRight(body, " \t\r\n"), []byte(":"))
	return quote && colon && bytes.HasSuffix(body, []byte(`"routed_experts"`))
}

// quoted is a reader of the rest of a JSON string. It ends at the closing quote, which it drops.
type quoted struct {
	in  *bufio.Reader
	err error
}

func (q *quoted) Read(p []byte) (int, error) {
	if q.err != nil {
		return 0, q.err
	}
	if _, err := q.in.Peek(1); err != nil {
		q.err = err
		if err == io.EOF {
			q.err = io.ErrUnexpectedEOF
		}
		return 0, q.err
	}
	part, _ := q.in.Peek(min(len(p), q.in.Buffered())) // the bytes are buffered, so this cannot fail
	text, _, ended := bytes.Cut(part, []byte(`"`))
	n := copy(p, text)
	used := len(text)
	if ended {
		used++
		q.err = io.EOF
	}
	_, err := q.in.Discard(used)
	return n, cmp.Or(err, q.err)
}
