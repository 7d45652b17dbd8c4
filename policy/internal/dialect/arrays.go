package dialect

import (
	"fmt"
	"io"
	"net/http"
	"slices"

	"focus/rollout"
)

// readArray reads one array of a reply that has passed the other checks, and adds it to the piece.
type readArray func(r *reply, o *Request, p *Piece) error

// Gives reports whether such servers can return an array.
func (d *Dialect) Gives(name string) bool { return d.arrays[name] != nil }

// Wants reports whether the request asks for an array.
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

// raw returns the bytes of the next value.
func (s *scan) raw() []byte {
	start := s.i
	s.skip()
	return s.b[start:s.i]
}

// filler returns what reads the body of the reply to o.
func (d *Dialect) filler(o *Request) func(*buffer, *http.Response) error {
	if d.experts == nil || !o.Wants(rollout.ArrayRoutedExperts) {
		return (*buffer).fill
	}
	return func(b *buffer, resp *http.Response) error {
		return b.fillWithoutExperts(resp, func(in io.Reader) (rollout.Array, error) { return d.experts(in, o) })
	}
}
