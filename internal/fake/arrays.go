package fake

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strings"

	"focus/rollout"
)

// Experts describes a mixture-of-experts model. The zero value is a server that returns no experts.
type Experts struct{ Layers, PerToken, Count int }

func (e Experts) valid() bool {
	layersFit := e.Layers > 0 && e.Layers <= 256
	perTokenFits := e.PerToken > 0 && e.PerToken <= min(32, e.Count)
	return e == Experts{} || layersFit && perTokenFits && e.Count < 1<<15
}

// appendExperts appends the rows from the requested position to the last id but one: in base64, as a .npy file
// for vLLM, and as bare int32 for SGLang. A test can compute them: for an id at position p, the n-th
// of the experts of all layers is (31·id + 7·p + n) mod their number.
func (s *Server) appendExperts(b []byte, a *answer) []byte {
	e := s.config.Experts
	from := int(a.req.expertsFrom)
	end := len(a.prompt) + len(a.reply.Tokens) - 1
	size, descr := 1, "|u1"
	if e.Count > 256 {
		size, descr = 2, "<u2"
	}
	var data []byte
	if s.config.SGLang {
		size = 4
	} else {
		header := fmt.Sprintf("{'descr': '%s', 'fortran_order': False, 'shape': (%d, %d, %d), }", descr, end-from, e.Layers, e.PerToken)
		header += strings.Repeat(" ", 63-(10+len(header))%64) + "\n"
		data = append(binary.LittleEndian.AppendUint16([]byte("\x93NUMPY\x01\x00"), uint16(len(header))), header...)
	}
	b = append(b, '"')
	for at := from; at < end; at++ {
		var id rollout.TokenID
		if at < len(a.prompt) {
			id = a.prompt[at]
		} else {
			id = a.reply.Tokens[at-len(a.prompt)]
		}
		expert := (31*int(id) + 7*at) % e.Count
		for range e.Layers * e.PerToken {
			data = binary.LittleEndian.AppendUint32(data, uint32(expert))[:len(data)+size]
			expert++
			if expert == e.Count {
				expert = 0
			}
		}
		// base64 would pad what is not a multiple of three bytes, so that waits for the next row.
		ready := len(data) / 3 * 3
		b = base64.StdEncoding.AppendEncode(b, data[:ready])
		data = data[:copy(data, data[ready:])]
	}
	s.counters.expertRows.Add(int64(end - from))
	return append(base64.StdEncoding.AppendEncode(b, data), '"')
}

// appendMask appends a set for each sampled id. A test can compute it: the set of an id at position p has
// that id and the p mod 4 ids after it. With top-k 1 it has only the id.
func (s *Server) appendMask(b []byte, a *answer) []byte {
	b = append(b, '[')
	for i := range a.reply.Tokens {
		b = append(appendIDs(b, s.maskOf(a, i), false), ',')
	}
	return append(withoutComma(b), ']')
}

// maskOf returns the set of the sampled id at index i.
func (s *Server) maskOf(a *answer, i int) []rollout.TokenID {
	id := a.reply.Tokens[i]
	set := []rollout.TokenID{id}
	for k := 1; k <= (len(a.prompt)+i)%4 && a.req.TopK != 1; k++ {
		set = append(set, (id+rollout.TokenID(k))%rollout.TokenID(s.config.Vocab))
	}
	return set
}

// appendVLLMArrays appends fields of a choice. vLLM sends them in every reply, and masks only on one route.
func (s *Server) appendVLLMArrays(b []byte, a *answer) []byte {
	if s.config.Experts.Layers > 0 && len(a.reply.Tokens) > 0 {
		b = s.appendExperts(append(b, `,"routed_experts":`...), a)
	}
	if s.config.Masks && a.req.generate && len(a.reply.Tokens) > 0 {
		b = s.appendMask(append(b, `,"sampling_mask":`...), a)
	}
	return b
}
