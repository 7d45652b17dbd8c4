package bench

import "runtime/metrics"

// allocatedBytes returns how many bytes this process has allocated on the heap
// since its start.
func allocatedBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
