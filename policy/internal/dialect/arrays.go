package dialect

import (
	"fmt"
	"io"
	"net/http"
	"slices"

	"focus/rollout"
)

// readArray reads one optional array, such as the routed experts, from a checked reply and adds it to p.
type readArray func(r *reply, o *Request, p *Piece) error

// Gives reports whether servers of this dialect can return the named array, such as the routed experts.
func (d *Dialect) Gives(name string) bool { return d.arrays[name] != nil }

// Wants reports whether the request asks for the named array, such as the routed experts.
func (o *Request) Wants(name string) bool { return slices.Contains(o.Sampling.Arrays, name) }

func (d *Dialect) readArrays(r *reply, o *Request, p *Piece) error {
	for _, name := range o.Sampling.Arrays {
		if !d.Gives(name) {
			return fmt.Errorf("%s does not return the array %s", d.Engine, name)
		}
		if err := d.arrays[name](r, o, p); err != nil {
			return err
		}
	}
	return nil
}

// raw skips the next JSON value and returns its bytes.
func (s *scan) raw() []byte {
	start := s.i
	s.skip()
	return s.b[start:s.i]
}

// filler returns the function that reads the HTTP body of the reply to o. If o asks for routed experts, that function
// decodes them while they arrive.
func (d *Dialect) filler(o *Request) func(*buffer, *http.Response) error {
	if d.experts == nil || !o.Wants(rollout.ArrayRoutedExperts) {
		return (*buffer).fill
	}
	return func(b *buffer, resp *http.Response) error {
		return b.fillWithoutExperts(resp, func(in io.Reader) (rollout.Array, error) { return d.experts(in, o) })
	}
}
