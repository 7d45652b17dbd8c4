package pool

import (
	"cmp"
	"time"
)

const (
	// memory is about how many replies an average has.
	memory = 64
	// rounding is what servers add to a sequence at most: half a block of 128, and the last one, which is not reused.
	rounding = 192
	// firstReply is the expected length of a reply before there was any.
	firstReply = 1024
	// A conversation keeps its room during a tool call for the time of so many requests, but no
	// longer than a GPU needs to compute its whole cache about twice.
	patientFor  = 8
	maxPatience = 30 * time.Second
)

// usual has moving averages of the replies.
type usual struct {
	tokens float64
	// added is what a prompt has beyond the last one and its reply, and gap the time between them.
	added float64
	gap   time.Duration
	turns int
	took  time.Duration
	count int
}

func (u *usual) addReply(tokens int, took time.Duration) {
	u.count = min(u.count+1, memory)
	u.tokens += (float64(tokens) - u.tokens) / float64(u.count)
	u.took += (took - u.took) / time.Duration(u.count)
}

func (u *usual) addTurn(added int, gap time.Duration) {
	u.turns = min(u.turns+1, memory)
	u.added += (float64(added) - u.added) / float64(u.turns)
	u.gap += (gap - u.gap) / time.Duration(u.turns)
}

// margin returns the room that a conversation needs beyond its tokens: for its next observation, and
// because servers round up to whole blocks.
func (u *usual) margin() int {
	if u.added < 1 {
		return 0 // the room for a reply is margin enough
	}
	return int(u.added) + rounding
}

// reserve returns the room for a reply with at most so many ids.
func (u *usual) reserve(most int) int { return min(most, cmp.Or(int(2*u.tokens), firstReply)) }

// patience returns how long a conversation keeps its room between two requests. If most tools take
// nearly as long, computing prefixes again is cheaper than waiting for them.
func (u *usual) patience() time.Duration {
	slow := u.slowness()
	return time.Duration(float64(u.mostPatience()) * (1 - slow*slow))
}

func (u *usual) mostPatience() time.Duration { return min(patientFor*u.took, maxPatience) }

// slowness goes from 0, for tools that take no time, to 1, for tools for which no room is kept.
func (u *usual) slowness() float64 { return min(1, 2*float64(u.gap)/float64(u.mostPatience()+1)) }

// Part returns how many ids one request of a long reply should sample after a prompt of this length.
// Between two parts, the conversation can wait or move. Shorter parts would cost more requests, and
// longer ones more room that is reserved and empty.
func Part(prompt int) int { return min(max(512, prompt/8), 2048) }
