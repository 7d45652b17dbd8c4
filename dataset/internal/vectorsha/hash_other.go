//go:build !amd64

package vectorsha

import (
	"crypto/sha256"
	"hash"
)

// New returns a SHA-256. It is also a [hash.Cloner].
func New() hash.Hash { return sha256.New() }
