package replies

import (
	"crypto/sha256"
	"encoding/binary"
	"math"

	"focus/rollout"
)

func taskHash(task string) uint64 { return short([]byte(task)) }

// short is the first 8 bytes of the SHA-256 of b.
func short(b []byte) uint64 {
	sum := sha256.Sum256(b)
	return binary.LittleEndian.Uint64(sum[:])
}

// replyKey identifies a generate request.
func replyKey(prompt rollout.Tokens, sp rollout.SamplingParams) uint64 {
	b := append(make([]byte, 0, 128), 'g')
	b = appendTokens(b, prompt)
	for _, v := range []uint64{
		math.Float64bits(sp.Temperature), math.Float64bits(sp.TopP), uint64(sp.TopK), math.Float64bits(sp.MinP),
		uint64(sp.MaxTokens), uint64(sp.Seed),
	} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	for _, id := range sp.StopIDs {
		b = binary.LittleEndian.AppendUint32(b, uint32(id))
	}
	if len(sp.Arrays) > 0 {
		b[0] = 'G'
		b = binary.LittleEndian.AppendUint64(b, uint64(sp.ArraysFrom))
		for _, name := range sp.Arrays {
			b = appendString(b, name)
		}
	}
	if len(sp.StopStrings) > 0 {
		b = appendString([]byte{'S'}, string(b))
		for _, stop := range sp.StopStrings {
			b = appendString(b, stop)
		}
	}
	if sp.MaxRepeated > 0 {
		b = appendString([]byte{'R'}, string(b))
		b = binary.LittleEndian.AppendUint64(b, uint64(sp.MaxRepeated))
	}
	return short(b)
}

// scoresKey identifies a request for the logprobs of ids.
func scoresKey(request string, prefix rollout.Tokens, ids []rollout.TokenID) uint64 {
	b := appendTokens([]byte{'s'}, prefix.Append(ids...))
	b = binary.LittleEndian.AppendUint64(b, uint64(len(ids)))
	return short(append(b, request...))
}

// valueKey identifies a request to a value model.
func valueKey(model string, s rollout.State, prompt rollout.Tokens) uint64 {
	b := appendTokens([]byte{'v'}, prompt)
	b = binary.LittleEndian.AppendUint64(b, uint64(s.Len()))
	b = binary.LittleEndian.AppendUint64(b, uint64(len(model)))
	return short(append(append(b, model...), s.Branch...))
}

// appendTokens appends the length and the hash of t.
func appendTokens(b []byte, t rollout.Tokens) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(t.Len()))
	return binary.LittleEndian.AppendUint64(b, t.Hash())
}
