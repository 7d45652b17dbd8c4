package fake

import "focus/rollout"

// model is the fake model: a hash of all ids so far.
type model struct {
	h     uint64
	vocab uint64
	eos   rollout.TokenID
	// pixels has a hash for each pad id of a picture that is still to come.
	pixels []uint64
	pad    rollout.TokenID
}

// see adds an id to the hash.
func (l *model) see(id rollout.TokenID) {
	if len(l.pixels) > 0 && id == l.pad {
		l.h ^= l.pixels[0]
		l.pixels = l.pixels[1:]
	}
	l.h = (l.h ^ uint64(uint32(id))) * 0x9e3779b97f4a7c15
	l.h ^= l.h >> 29
}

// next draws the next id. noise is 0 for greedy sampling. On average, every
// mean-th id is the end id.
func (l *model) next(noise, mean uint64) rollout.TokenID {
	d := scramble(l.h ^ scramble(noise))
	if d%mean == 0 {
		return l.eos
	}
	id := rollout.TokenID(d / mean % (l.vocab - 1))
	if id >= l.eos {
		id++
	}
	return id
}

// logprob returns the logprob of id after all ids so far. It is below 0 and at
// least −4.
func (l *model) logprob(id rollout.TokenID) float32 {
	d := scramble(l.h ^ uint64(uint32(id))<<17)
	return -float32(d>>54+1) / 256
}

// scramble mixes the bits of x (the finalizer of SplitMix64,
// https://prng.di.unimi.it/splitmix64.c).
func scramble(x uint64) uint64 {
	if x == 0 {
		return 0
	}
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
