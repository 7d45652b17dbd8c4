package dialect

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"

	"focus/rollout"
)

// maxExpertBytes is an upper bound on the size of the routed experts of one token, in any model.
const maxExpertBytes = 16 << 10

// readExperts checks the routed experts of a reply, finds the token positions that they belong to, and adds them to p.
func readExperts(r *reply, o *Request, p *Piece) error {
	a, err := r.experts.Array, r.experts.err
	if err == nil && a.Type == "" {
		if p.Finish == rollout.FinishAbort && len(p.IDs) < o.Max {
			return nil // the request that continues this aborted reply asks for the missing rows
		}
		return errors.New("the reply has no routed experts: start the server with --enable-return-routed-experts, and with a mixture-of-experts model")
	}
	a.Name, a.Prompt = rollout.ArrayRoutedExperts, true
	if err == nil {
		err = a.Check()
	}
	if err != nil {
		return fmt.Errorf("read the routed experts: %w", err)
	}
	from := o.Sampling.ArraysFrom
	// The last id is sampled but never fed to the model, so it has no experts.
	end := o.Prompt.Len() + len(p.IDs) - 1
	switch a.Len() {
	case end - from:
		a.Start = from
	case end: // the server has ignored the requested start, and sent all positions
		a = a.Cut(from, end)
		a.Data = bytes.Clone(a.Data)
	default:
		return fmt.Errorf("the reply has %d rows of routed experts of the shape %v for the positions from %d to %d", a.Len(), a.Shape, from, end)
	}
	p.Arrays = append(p.Arrays, a)
	return nil
}

var npyHeader = regexp.MustCompile(`^\{'descr': '(\|u1|<u2)', 'fortran_order': False, 'shape': \((\d{1,9}), (\d{1,4}), (\d{1,4})\)`)

// vllmExperts decodes the routed experts that vLLM sends, which are a .npy file.
func vllmExperts(in io.Reader, o *Request) (a rollout.Array, err error) {
	const magic = "\x93NUMPY\x01\x00"
	head := make([]byte, len(magic)+2)
	if _, err := io.ReadFull(in, head); err != nil || !bytes.HasPrefix(head, []byte(magic)) {
		return a, errors.New("they are not a .npy file in base64")
	}
	head = make([]byte, binary.LittleEndian.Uint16(head[len(magic):]))
	_, err = io.ReadFull(in, head)
	m := npyHeader.FindSubmatch(head)
	if err != nil || m == nil {
		return a, errors.New("they are not an array of uint8 or uint16 with three dimensions")
	}
	a.Type = rollout.Uint8
	if string(m[1]) == "<u2" {
		a.Type = rollout.Uint16
	}
	var shape []int
	for _, digits := range m[2:] {
		d, _ := strconv.Atoi(string(digits)) // the pattern allows only small numbers
		shape = append(shape, d)
	}
	row := a.Type.Size() * shape[1] * shape[2]
	if shape[0] > o.Prompt.Len()+o.Max || row > maxExpertBytes {
		return a, fmt.Errorf("the shape %v is too large for at most %d ids", shape, o.Prompt.Len()+o.Max)
	}
	a.Shape = shape[1:]
	a.Data = make([]byte, shape[0]*row)
	if _, err := io.ReadFull(in, a.Data); err != nil {
		return a, fmt.Errorf("they do not have the shape %v that they state: %w", shape, err)
	}
	return a, nil
}

// sglangExperts decodes the routed experts that SGLang sends as int32, and stores them in the smallest integer type
// that fits.
func sglangExperts(in io.Reader, o *Request) (rollout.Array, error) {
	a := rollout.Array{Type: rollout.Uint8, Shape: o.Experts}
	if o.Experts == nil || o.Experts[0] > maxExpertBytes/o.Experts[1] {
		return a, errors.New("SGLang does not send their shape: set tokenizer to a folder whose config.json has num_hidden_layers and num_experts_per_tok")
	}
	row := o.Experts[0] * o.Experts[1]
	piece := make([]byte, 12<<10)
	a.Data = make([]byte, 0, row*(o.Prompt.Len()-o.Sampling.ArraysFrom+min(o.Max, 256)))
	for len(a.Data) <= a.Type.Size()*row*(o.Prompt.Len()+o.Max) {
		n, err := io.ReadFull(in, piece)
		if n%4 != 0 || err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return a, errors.New("they are not int32 in base64")
		}
		if err := appendExperts(&a, piece[:n]); err != nil {
			return a, err
		}
		if err != nil {
			break
		}
	}
	if cap(a.Data)-len(a.Data) > len(a.Data)/16 { // trim the spare capacity, because the rollout keeps the array until it ends
		a.Data = bytes.Clone(a.Data)
	}
	return a, nil
}

func appendExperts(a *rollout.Array, int32s []byte) error {
	data := a.Data
	wide := a.Type == rollout.Uint16
	for i := 0; i < len(int32s); i += 4 {
		v := binary.LittleEndian.Uint32(int32s[i:])
		if v > math.MaxUint16 {
			return fmt.Errorf("%d is not the number of an expert", int32(v))
		}
		if v > math.MaxUint8 && !wide {
			narrow := data
			a.Type = rollout.Uint16
			wide = true
			data = make([]byte, 0, 2*cap(narrow))
			for _, old := range narrow {
				data = append(data, old, 0)
			}
		}
		data = append(data, byte(v))
		if wide {
			data = append(data, byte(v>>8))
		}
	}
	a.Data = data
	return nil
}
