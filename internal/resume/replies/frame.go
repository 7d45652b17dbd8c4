package replies

import (
	"encoding/binary"
	"hash/crc32"
)

// kind says what the payload of a frame is.
type kind byte

const (
	kindHeader kind = iota + 1
	kindReply
	kindFull // the prompt leaves no room in the window
	kindScores
	kindValue
	kindArrival // the search of the task got a result
	kindSent    // the request was sent and had no reply yet
	kindSteps   // the answers of the environment in one expansion
)

// A frame begins with the checksum of everything after it, and the size of the payload.
const (
	headBytes = 4 + 4 + 1 + 8 + 8
	// maxPayload is more than any reply needs. A larger size can only be damage.
	maxPayload = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// name identifies an entry: the hash of its task and that of its request.
type name struct{ task, request uint64 }

// appendFrame appends a frame to b.
func appendFrame(b []byte, k kind, n name, payload []byte) []byte {
	at := len(b)
	b = append(b, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(payload)))
	b = append(b, byte(k))
	b = binary.LittleEndian.AppendUint64(b, n.task)
	b = binary.LittleEndian.AppendUint64(b, n.request)
	b = append(b, payload...)
	binary.LittleEndian.PutUint32(b[at:], crc32.Checksum(b[at+4:], castagnoli))
	return b
}

// payloadSize reads the size from the beginning of a frame. It returns false if the size is
// impossible.
func payloadSize(head []byte) (int, bool) {
	n := binary.LittleEndian.Uint32(head[4:])
	return int(n), n <= maxPayload
}

// parseFrame reads a whole frame. It returns false if the frame is damaged.
func parseFrame(b []byte) (k kind, n name, payload []byte, ok bool) {
	if len(b) < headBytes || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return 0, name{}, nil, false
	}
	if size, ok := payloadSize(b); !ok || size != len(b)-headBytes {
		return 0, name{}, nil, false
	}
	n = name{binary.LittleEndian.Uint64(b[9:]), binary.LittleEndian.Uint64(b[17:])}
	return kind(b[8]), n, b[headBytes:], true
}
