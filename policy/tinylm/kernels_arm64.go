//go:build !purego

package tinylm

// instructionSets returns those that this processor has, the fastest first.
func instructionSets() []instructionSet {
	return []instructionSet{{"NEON", lanes / 2, [forms]kernel{tileNEON, tileNEONPaired, tileNEONFused, tileNEONFusedPaired}}}
}
