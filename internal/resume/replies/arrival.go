package replies

import (
	"encoding/binary"
	"time"

	"focus/rollout"
)

// Arrival is a result that the search of a task got.
type Arrival struct {
	Ticket   int
	WallTime time.Duration
	// Result is a hash of the result.
	Result uint64
}

// History is a hash of the results that a search has got, in their order. It is 0 before the first one.
type History uint64

// And returns the history after one more result.
func (h History) And(a Arrival) History {
	b := binary.LittleEndian.AppendUint64([]byte{'a'}, uint64(h))
	b = binary.LittleEndian.AppendUint64(b, uint64(a.Ticket))
	return History(short(binary.LittleEndian.AppendUint64(b, a.Result)))
}

// Arrived logs which result a search got after this history.
func (l *Log) Arrived(task rollout.TaskID, h History, a Arrival) {
	l.add(kindArrival, name{taskHash(string(task)), uint64(h)}, encodeArrival(a))
}

// Next returns the result that a search got after this history. It returns false if the log does not
// know one.
func (l *Log) Next(task rollout.TaskID, h History) (Arrival, bool) {
	_, payload, ok := l.get(name{taskHash(string(task)), uint64(h)}, kindArrival)
	if !ok {
		return Arrival{}, false
	}
	r := reader{b: payload}
	a := Arrival{Ticket: int(r.uvarint()), WallTime: time.Duration(r.varint()), Result: r.uvarint()}
	return a, r.ended()
}

func encodeArrival(a Arrival) []byte {
	b := binary.AppendUvarint(nil, uint64(a.Ticket))
	b = binary.AppendVarint(b, int64(a.WallTime))
	return binary.AppendUvarint(b, a.Result)
}
