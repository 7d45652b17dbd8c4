package replies

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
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
	request, _ := describeRequest(prompt, sp)
	return short(request)
}

// describeRequest returns the bytes whose hash is the key of a generate request, and where they have its limit of tokens.
func describeRequest(prompt rollout.Tokens, sp rollout.SamplingParams) (b []byte, limitAt int) {
	b = append(make([]byte, 0, 128), 'g')
	b = appendTokens(b, prompt)
	for _, v := range []uint64{
		math.Float64bits(sp.Temperature), math.Float64bits(sp.TopP), uint64(sp.TopK), math.Float64bits(sp.MinP),
		uint64(sp.MaxTokens), uint64(sp.Seed),
	} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	limitAt = len(b) - 2*8 // the seed follows the limit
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
	wrap := func(letter byte) {
		wrapped := appendString([]byte{letter}, string(b))
		limitAt += len(wrapped) - len(b)
		b = wrapped
	}
	if len(sp.StopStrings) > 0 {
		wrap('S')
		for _, stop := range sp.StopStrings {
			b = appendString(b, stop)
		}
	}
	if sp.MaxRepeated > 0 {
		wrap('R')
		b = binary.LittleEndian.AppendUint64(b, uint64(sp.MaxRepeated))
	}
	if sp.TopLogprobs > 0 {
		wrap('T')
		b = binary.LittleEndian.AppendUint64(b, uint64(sp.TopLogprobs))
	}
	return b, limitAt
}

// formsOf yields a request, and then the simpler requests whose replies answer it too.
func formsOf(sp rollout.SamplingParams) iter.Seq[rollout.SamplingParams] {
	return func(yield func(rollout.SamplingParams) bool) {
		form := sp
		if !yield(form) {
			return
		}
		// The caller cuts loops itself, so it can use a reply that was sampled to its end.
		form.MaxRepeated = 0
		if sp.MaxRepeated > 0 && !yield(form) {
			return
		}
		// A policy may ignore stop strings, so the reply to the same request without them is an answer too.
		// The logs of release 0.3.0 have only those.
		form.StopStrings = nil
		if len(sp.StopStrings) > 0 {
			yield(form)
		}
	}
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
