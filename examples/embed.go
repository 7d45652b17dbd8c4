// Package examples holds the example folders that `focus new` writes.
package examples

import (
	"embed"
	"io/fs"
)

// The patterns take only files with an extension, so that a __pycache__ or a folder of runs in a clone
// does not get into the program.
//
//go:embed agent/[A-Za-z]*.* code/[A-Za-z]*.* context/[A-Za-z]*.* terminal/[A-Za-z]*.* programs/[A-Za-z]*.* retrieval/[A-Za-z]*.* tinker/[A-Za-z]*.* gpu/[a-z]*/[A-Za-z]*.* gpu/check_gpus.py
var starters embed.FS

// Starters returns the folders for the program focus. Their names and contents can change in any release.
func Starters() fs.FS { return starters }
