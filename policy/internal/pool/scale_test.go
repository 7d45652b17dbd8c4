package pool

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"focus/rollout"
)

// BenchmarkFullCaches times the calls of one request. Each server has 64 conversations of 30 turns, which is
// about twice what fits into its cache. Only the hash of a turn's new ids is computed outside the lock.
func BenchmarkFullCaches(b *testing.B) {
	for _, servers := range []int{8, 64, 256} {
		b.Run(fmt.Sprintf("servers=%d", servers), func(b *testing.B) {
			f := newFleet(servers)
			for range 32 * servers {
				f.reply()
			}
			for b.Loop() {
				f.reply()
			}
		})
	}
}

const fleetTurns, fleetTurnTokens = 30, 620

// fleet plays conversations whose requests end in the order of their grants.
type fleet struct {
	pool   *Pool[int]
	now    time.Time
	random *rand.Rand
	// ids is the source of all prompts. Its first id changes for each use.
	ids     []rollout.TokenID
	running []*player
	begun   int
}

// player is a conversation with its last prompt.
type player struct {
	*Conversation[int]
	ids   rollout.Tokens
	turns int
}

func newFleet(servers int) *fleet {
	f := &fleet{random: rand.New(rand.NewPCG(1, 2)), ids: make([]rollout.TokenID, fleetTurns*fleetTurnTokens)}
	f.pool = New[int](1<<20, func() time.Time { return f.now })
	for i := range servers {
		f.pool.Member(i).Up(256, 350_000)
	}
	for range 32 * servers {
		f.begin(f.random.IntN(fleetTurns))
	}
	for range 32 * servers {
		f.begin(0)
	}
	return f
}

// begin starts a conversation that has some turns behind it.
func (f *fleet) begin(turns int) {
	f.begun++
	f.ask(&player{Conversation: f.pool.Begin(strconv.Itoa(f.begun)), turns: turns}, (turns+1)*fleetTurnTokens)
}

func (f *fleet) ask(p *player, newTokens int) {
	f.ids[0] = f.random.Int32()
	p.ids = p.ids.Append(f.ids[:newTokens]...)
	p.Submit(Request[int]{Prompt: p.ids, Max: 400}, func(*Member[int]) { f.running = append(f.running, p) })
}

// reply ends the oldest request, and sends the next one. A server plays 8 turns a second.
func (f *fleet) reply() {
	p := f.running[0]
	f.running = f.running[1:]
	f.now = f.now.Add(time.Second / time.Duration(8*f.pool.Len()))
	p.Release(Reply{Tokens: 150, Cached: -1})
	p.turns++
	if p.turns < fleetTurns {
		f.ask(p, fleetTurnTokens)
		return
	}
	p.End()
	f.begin(0)
}
