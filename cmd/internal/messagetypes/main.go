// Messagetypes writes the Python types of the messages that Go and Python exchange. Run it in the root of the
// repository, or through .ci/generate:
//
//	go run ./cmd/internal/messagetypes
//
// It reads the Go structs and their json tags from the source, so it also sees unexported ones. Each struct becomes
// a TypedDict in a stub file. Only type checkers read a stub, so the types cost nothing when Python runs.
// messages.go lists the structs. A type whose JSON this program does not know is an error.
//
// The direction of a message decides its type:
//
//  1. If Go writes it, a key is required unless it has omitempty or omitzero. A pointer, slice or map can be None,
//     unless such an option leaves out the nil.
//  2. If Go reads it, no key is required, and a pointer, slice or map can be None. A field without a tag has its name
//     in lower case, because Go's decoder ignores the case.
package main

import (
	"fmt"
	"os"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "messagetypes:", err)
		os.Exit(1)
	}
}

func run() error {
	from := newSource(".")
	for _, s := range stubs() {
		classes, err := translate(from, s)
		if err != nil {
			return err
		}
		if err := os.WriteFile(s.path, format(s, classes), 0o644); err != nil {
			return err
		}
	}
	return nil
}
