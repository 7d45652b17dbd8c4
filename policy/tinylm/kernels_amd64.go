//go:build !purego

package tinylm

import "golang.org/x/sys/cpu"

// vectorExp says whether softmaxVector and gateVector can run here.
var vectorExp = cpu.X86.HasAVX2

// instructionSets returns those that this processor has, the fastest first.
func instructionSets() []instructionSet {
	all := []instructionSet{
		{"AVX-512", lanes, [forms]kernel{tileAVX512, tileAVX512Paired, tileAVX512Fused, tileAVX512FusedPaired}},
		{"AVX2", lanes / 2, [forms]kernel{tileAVX2, tileAVX2Paired, tileAVX2Fused, tileAVX2FusedPaired}},
		{"SSE2", lanes / 2, [forms]kernel{tileSSE2, tileSSE2Paired}},
	}
	switch {
	case !cpu.X86.HasAVX2 || !cpu.X86.HasFMA:
		return all[2:]
	case !cpu.X86.HasAVX512F || !cpu.X86.HasAVX512DQ:
		return all[1:]
	}
	return all
}

// softmaxVector is softmaxPlain. n is a multiple of 8 and at least 8.
//
//go:noescape
func softmaxVector(s *float32, n int, scale float32, table *[13][8]float32) float32

// gateVector is gatePlain. n is a multiple of 8 and at least 8.
//
//go:noescape
func gateVector(y, a, b *float32, n int, table *[13][8]float32)
