package snapshot

import (
	"bytes"
	"encoding/binary"
	"path"
	"strings"
)

// maxNormalized is the size above which a file is hashed as it is.
const maxNormalized = 64 << 20

// normalizerFor returns a function that clears the times and inode numbers of other files, if a file is a cache
// that holds them. Nearly every task in Python or with git writes one.
func normalizerFor(name string) func([]byte) []byte {
	switch {
	case path.Base(path.Dir(name)) == "__pycache__" && strings.HasSuffix(name, ".pyc"):
		return normalizeBytecode
	case path.Base(name) == "index" && strings.Contains(name, ".git/"): // each worktree and submodule has its own
		return normalizeGitIndex
	case strings.HasSuffix(name, ".mtimes") && strings.HasSuffix(path.Dir(name), "/objects/pack"):
		return normalizeCruftTimes
	}
	return nil
}

// normalizeBytecode clears the time of the source in the header of PEP 552.
func normalizeBytecode(b []byte) []byte {
	if len(b) >= 16 && string(b[2:8]) == "\r\n\x00\x00\x00\x00" {
		clear(b[8:12])
	}
	return b
}

// normalizeCruftTimes keeps only the header of the file in which `git gc` notes the age of unreachable objects
// (gitformat-pack(5)). The objects are in the pack of the same name.
func normalizeCruftTimes(b []byte) []byte {
	const header = 12
	if len(b) >= header && bytes.HasPrefix(b, []byte("MTME")) {
		clear(b[header:])
	}
	return b
}

// normalizeGitIndex clears what stat has said of each entry, and the checksum. It knows versions 2 and 3 of
// gitformat-index(5) with SHA-1, and returns any other file as it is.
func normalizeGitIndex(b []byte) []byte {
	const header, fixed, checksum = 12, 62, 20
	if !bytes.HasPrefix(b, []byte("DIRC\x00\x00\x00")) || len(b) < header+checksum {
		return b
	}
	if version := b[7]; version != 2 && version != 3 {
		return b
	}
	out := bytes.Clone(b[:len(b)-checksum])
	rest := out[header:]
	for range binary.BigEndian.Uint32(b[8:]) {
		if len(rest) < fixed+2 {
			return b
		}
		flags := binary.BigEndian.Uint16(rest[fixed-2:])
		name := fixed
		if flags&0x4000 != 0 {
			name += 2 // the entry has extended flags
		}
		length := bytes.IndexByte(rest[name:], 0)
		size := (name + length + 8) &^ 7 // one to eight zero bytes pad the entry
		if length < 1 || min(length, 0xfff) != int(flags&0xfff) || size > len(rest) {
			return b
		}
		clear(rest[:24])   // ctime, mtime, device, inode
		clear(rest[36:40]) // the size, which git sets to 0 if the file is as new as the index
		rest = rest[size:]
	}
	return out
}
