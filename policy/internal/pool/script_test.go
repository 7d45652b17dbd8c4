package pool

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// scriptPlayer plays a script on members whose caches have 10,000 tokens. A conversation is named by the letter of its
// task and a number. The capital letter is the same task in another epoch. Each line is a command, and after "=>" the requests that are then open, as name@member:
//
//	up M, down M       a member comes or goes
//	ask C s1000 a500   C asks for 100 ids after a prompt of 1,000 ids s and 500 ids a
//	reply C, end C     its request ends after a second, and with end also the conversation
//	wait 9s            time passes
//	flush all          the weights are updated
//	size N             the user sets the size
//	offloads M         a member reports that it offloads
//	gauge M 0.9        it also reports how full its GPU is
type scriptPlayer struct {
	*Pool[string]
	members       map[string]*Member[string]
	conversations map[string]*Conversation[string]
	openMu        sync.Mutex
	open          map[string]string
}

func playScript(t *testing.T, script string) {
	synctest.Test(t, func(t *testing.T) {
		s := &scriptPlayer{Pool: New[string](1000, time.Now), members: map[string]*Member[string]{}, conversations: map[string]*Conversation[string]{}, open: map[string]string{}}
		for line := range strings.Lines(strings.TrimSpace(script)) {
			command, want, checked := strings.Cut(line, "=>")
			s.do(t, strings.Fields(command))
			synctest.Wait()
			if checked {
				require.Equal(t, strings.TrimSpace(want), strings.Join(slices.Sorted(maps.Values(s.open)), " "), line)
			}
		}
	})
}

func (s *scriptPlayer) do(t *testing.T, words []string) {
	switch name := words[1]; words[0] {
	case "up":
		s.members[name] = s.Member(name)
		s.members[name].Up(100, 10_000)
	case "down":
		s.members[name].Down()
	case "size":
		n, err := strconv.Atoi(name)
		require.NoError(t, err)
		s.FixCacheSize(n)
	case "flush":
		s.Flushed()
	case "gauge":
		gauge, err := strconv.ParseFloat(words[2], 64)
		require.NoError(t, err)
		s.members[name].Report(Load{Offloads: true, Cache: gauge})
	case "offloads":
		s.members[name].Report(Load{Offloads: true})
	case "share":
		s.Share(1000, func(string) float64 { return 0.5 })
	case "wait":
		d, err := time.ParseDuration(name)
		require.NoError(t, err)
		time.Sleep(d)
		s.Tick()
	case "ask":
		var prompt rollout.Tokens
		for _, run := range words[2:] {
			n, err := strconv.Atoi(run[1:])
			require.NoError(t, err)
			prompt = repeated(prompt, int(run[0]), n)
		}
		if s.conversations[name] == nil {
			s.conversations[name] = s.BeginRow(name[:1], strings.ToLower(name[:1]))
		}
		go s.ask(t.Context(), name, s.conversations[name], prompt)
	default:
		if s.open[name] != "" {
			delete(s.open, name)
			time.Sleep(time.Until(s.conversations[name].since.Add(time.Second)))
			s.conversations[name].Release(Reply{Tokens: 100, Cached: -1})
		}
		if words[0] == "end" {
			s.conversations[name].End()
		}
	}
}

func (s *scriptPlayer) ask(ctx context.Context, name string, c *Conversation[string], prompt rollout.Tokens) {
	if m, err := c.Acquire(ctx, Request[string]{Prompt: prompt, Max: 100}); err == nil {
		s.openMu.Lock()
		defer s.openMu.Unlock()
		s.open[name] = name + "@" + m.Server
	}
}

func TestScripts(t *testing.T) {
	for _, c := range []struct{ name, script string }{
		{"a tool call keeps the tokens, and an end frees them", `
			up x
			ask a1 a6000 => a1@x
			ask b1 b6000 => a1@x
			reply a1     =>
			wait 5s      =>
			ask a1 a6500 => a1@x
			end a1       => b1@x`},
		{"a slow tool loses the tokens", `
			up x
			ask a1 a6000
			ask b1 b6000
			reply a1     =>
			wait 15s     =>
			wait 2s      => b1@x
			ask a1 a6500 => b1@x
			end b1       => a1@x`},
		{"a fold frees tokens", `
			up x
			ask a1 s500 a6000
			ask b1 b6000      => a1@x
			reply a1
			ask a1 s500 f1000 => a1@x b1@x`},
		{"a shared prefix counts once, also between tasks", `
			up x
			ask a1 s6000 a500
			ask a2 s6000 a500
			ask b1 s6000 b500  => a1@x a2@x b1@x
			ask c1 t6000       => a1@x a2@x b1@x
			end a1
			end a2             => b1@x
			end b1             => c1@x`},
		{"the shortest is evicted", `
			up x
			ask a1 a1000
			ask b1 b4000
			ask c1 c4000 => a1@x b1@x c1@x
			reply a1
			reply c1
			ask c1 c4800 => b1@x c1@x
			ask a1 a1200 => b1@x c1@x
			end b1       => a1@x c1@x`},
		{"small ones do not pass a large one", `
			up x
			ask a1 a4000
			ask b1 b8000
			ask c1 c100  => a1@x
			end a1       => b1@x c1@x`},
		{"if tools are slow, none keeps its tokens", `
			up x
			ask a1 a8000
			reply a1
			wait 20s
			ask a1 a8100 => a1@x
			ask b1 b5000
			reply a1
			wait 1s      => b1@x`},
		{"the user's size counts, not the server's", `
			size 20000
			up x
			ask a1 a9000
			ask b1 b9000
			ask c1 c9000 => a1@x b1@x`},
		{"holding back can be turned off", `
			size -1
			up x
			ask a1 a9000
			ask b1 b9000 => a1@x b1@x`},
		{"a server that offloads has room", `
			up x
			ask a1 a9000
			ask b1 b9000 => a1@x
			offloads x   => a1@x b1@x`},
		{"one that is larger than the cache runs alone", `
			up x
			ask a1 a20000 => a1@x
			ask b1 b100   => a1@x
			reply a1
			ask a1 a21000 => a1@x`},
		{"a fork goes to its prefix", `
			up x
			up y
			ask a1 a1000       => a1@x
			end a1
			ask a2 a1000 b1000 => a2@x
			ask b1 c1000       => a2@x b1@y`},
		{"a sibling with a short prompt goes where it is less busy", `
			up x
			up y
			ask a1 a20
			ask a2 a20 => a1@x a2@y`},
		{"a sibling goes where it fits", `
			up x
			up y
			ask a1 a100 b6000
			ask a2 a100 c6000 => a1@x a2@y`},
		{"a member that goes down hands over", `
			up x
			ask a1 a6000
			reply a1
			up y
			down x
			ask a1 a6500 => a1@y`},
		{"a worker has its part of the cache", `
			up x
			share half
			ask a1 a3000
			ask b1 b3000 => a1@x`},
	} {
		t.Run(c.name, func(t *testing.T) { playScript(t, c.script) })
	}
}

// repeated appends an id n times.
func repeated(to rollout.Tokens, id, n int) rollout.Tokens {
	return to.Append(slices.Repeat([]rollout.TokenID{rollout.TokenID(id)}, n)...)
}

// turns returns the lines in which a conversation that is alone takes some turns, and ends.
func turns(name string, n int) string {
	ask := "ask " + name + " " + name[:1] + "6000\n"
	return strings.Repeat(ask+"reply "+name+"\n", n) + "end " + name + "\n"
}

func TestLongTasksComeFirst(t *testing.T) {
	for _, c := range []struct{ name, before, waiting, want string }{
		{"by their order, if nothing is known", "", "a1 b1", "a1"},
		{"by their other rollouts", turns("a1", 2) + turns("b1", 9), "a2 b2", "b2"},
		{"by their last epoch", turns("a1", 2) + turns("b1", 9), "A1 B1", "B1"},
		{"the first rollout of a task shows its length", "", "a1 a2 b1", "a1@x\nreply a1\nwait 20s => b1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			script := "up x\n" + c.before + "ask z1 z9000\n"
			for name := range strings.FieldsSeq(c.waiting) {
				script += "ask " + name + " " + name[:1] + "6000\n"
			}
			playScript(t, script+"end z1 => "+c.want+"@x")
		})
	}
}

// The server offloads, and its GPU is full with 20,000 tokens.
func TestAsynchronousTrainingKeepsFewResidents(t *testing.T) {
	for update, want := range map[string]string{
		"wait 0s":                             "a1@x b1@x c1@x",
		"flush all":                           "a1@x b1@x",
		"flush all\ngauge x 0.2\ngauge x 0.2": "a1@x b1@x c1@x",
	} {
		playScript(t, `
			up x
			offloads x
			ask a1 a9000
			ask b1 b9000
			gauge x 0.9
			`+update+`
			ask c1 c9000 => `+want)
	}
}

// A task is known to be short, and new tasks keep coming, which are longer.
func TestAShortTaskDoesNotStarve(t *testing.T) {
	p := New[string](1000, time.Now)
	p.Member("x").Up(100, 10_000)
	var granted []*Conversation[string]
	ask := func(task string, id int) *Conversation[string] {
		c := p.Begin(task)
		c.Submit(Request[string]{Prompt: repeated(rollout.Tokens{}, id, 9000), Max: 100}, func(*Member[string]) { granted = append(granted, c) })
		return c
	}
	end := func(tokens int) {
		c := granted[len(granted)-1]
		c.Release(Reply{Tokens: tokens, Cached: -1})
		c.End()
	}
	ask("short", 0)
	end(1)
	ask("long", 1)
	short := ask("short", 0)
	passed := 0
	for ; granted[len(granted)-1] != short && passed < 100; passed++ {
		ask(strconv.Itoa(passed), 2+passed)
		end(5000)
	}
	require.Greater(t, passed, 1)
	require.Less(t, passed, 10)
}
