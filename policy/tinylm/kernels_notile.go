//go:build purego || (!amd64 && !arm64)

package tinylm

func instructionSets() []instructionSet { return []instructionSet{{name: "Go"}} }
