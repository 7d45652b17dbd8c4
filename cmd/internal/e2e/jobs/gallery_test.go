package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/env"
	"focus/internal/fake"
	"focus/internal/turn/picture/picturetest"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/rollout"
)

// galleryTurns is the number of replies in a rollout of a gallery.
const galleryTurns = 3

// gallery is an environment that shows a picture in each task and after each reply, with a fake server that
// sees them. All pictures have one size, so only their hashes tell them apart.
type gallery struct {
	t *testing.T
	// swapped shows other pictures. textTasks has none in the tasks, and many shows so many at once.
	swapped, textTasks bool
	many               int
	// side is the width and the height of a picture.
	side int
	// penalty is taken from each reward, which is otherwise 0 or 1.
	penalty float64
	// playOnce lets the log keep its steps, and steps counts those that were played.
	playOnce bool
	steps    atomic.Int64

	// printed is what the last run has written to its standard error.
	printed string

	folder string
	chat   *render.Chat
	server galleryServer
	// reply may replace the ids of a reply. It gets the text of the prompt.
	reply atomic.Pointer[func(prompt string, r *fake.Request) []rollout.TokenID]
	mu    sync.Mutex
	// asked counts the requests of rollouts.
	asked int
}

// galleryServer can be closed before the test ends.
type galleryServer struct {
	URL   string
	Close func() error
}

func newGallery(t *testing.T) *gallery {
	g := &gallery{t: t, side: 64, folder: picturetest.Model(t, tinylm.Bundled())}
	var err error
	g.chat, err = render.Load(g.folder, render.Options{})
	require.NoError(t, err)
	g.server = g.serve(func(*fake.Config) {})
	return g
}

func (g *gallery) serve(change func(*fake.Config)) galleryServer {
	c := fake.Config{Vocab: int(picturetest.VideoPad) + 1, Encode: g.chat.Encode, Generate: "ids", Pictures: fake.Pictures{Pad: picturetest.ImagePad}, Script: g.script}
	change(&c)
	srv, err := fake.Start(c)
	require.NoError(g.t, err)
	out := galleryServer{srv.URL, sync.OnceValue(srv.Close)}
	g.t.Cleanup(func() { require.NoError(g.t, out.Close()) })
	return out
}

// script replies with a number that depends on the seed and on all pictures.
func (g *gallery) script(r *fake.Request, out *fake.Reply) {
	prompt, _ := g.chat.Decode(r.Prompt)
	parts := []string{fmt.Sprint(r.Seed)}
	for _, p := range r.Pictures {
		parts = append(parts, p.SHA256)
	}
	out.Tokens = append(g.chat.Encode(fmt.Sprint(rollout.DeriveSeed(parts...)%1000)), g.chat.StopIDs()[0])
	if !strings.Contains(prompt, "Look") {
		return // a probe
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked++
	if reply := g.reply.Load(); reply != nil {
		if ids := (*reply)(prompt, r); ids != nil {
			out.Tokens = ids
		}
	}
}

func (g *gallery) onRequest(reply func(prompt string, r *fake.Request) []rollout.TokenID) {
	g.reply.Store(&reply)
}

func (g *gallery) requests() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.asked
}

func (g *gallery) picture(seed int) rollout.Picture {
	if g.swapped {
		seed ^= 1
	}
	return picturetest.New(g.t, g.side, g.side, seed)
}

func (g *gallery) Abilities() env.Abilities {
	can := env.Abilities{Immutable: !g.playOnce, PlayOnce: g.playOnce, Moves: true, MaxSteps: 10}
	can.Task = func(_ int64, index int) rollout.Task {
		m := rollout.User("Look:")
		if !g.textTasks {
			m = m.WithPicture(g.picture(index))
		}
		m.Content += " what is it?"
		return rollout.Task{ID: rollout.TaskID(fmt.Sprint("t", index)), Index: index, Messages: []rollout.Message{m}, Meta: json.RawMessage(`{"solution":"zebra"}`)}
	}
	return can
}

func (g *gallery) Reset(_ context.Context, task rollout.Task) (env.Start, error) {
	return env.Start{Session: env.Session{State: 0}, Messages: task.Messages}, nil
}

func (g *gallery) Step(_ context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	g.steps.Add(1)
	text, _ := a.(rollout.Text)
	choice := int(rollout.DeriveSeed(text.Content) % 100)
	turn := at.State.(int) + 1
	seen := rollout.User("Next:").WithPicture(g.picture(100*turn + choice))
	seen.Pictures = slices.Repeat(seen.Pictures, max(1, g.many))
	tr := &rollout.Transition{Observations: []rollout.Message{seen}}
	if turn == galleryTurns {
		tr.Done, tr.Outcome = true, new(float64(choice%2)-g.penalty)
	}
	return env.Session{State: turn}, tr, nil
}

func (g *gallery) Finish(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &rollout.Transition{Done: true, Outcome: new(0.0)}, nil
}

func (g *gallery) registry() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "gallery", "", func(struct{}) (env.Env, error) { return g, nil })
	return r
}

func (g *gallery) section(srv galleryServer, more string) string {
	return fmt.Sprintf("{kind: server, url: %q, tokenizer: %q%s}", srv.URL, g.folder, more)
}

// job returns a file with more keys. Without a mixture among them it has two tasks.
func (g *gallery) job(keys string) string {
	if !strings.Contains(keys, "mix:") {
		keys += "\ntasks: {count: 2}\nenv: gallery"
	}
	return jobFile(g.t, "name: gallery\npolicy: "+g.section(g.server, "")+"\n"+keys)
}

func (g *gallery) focus(ctx context.Context, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = cmd.Run(ctx, g.registry(), args, &out, &errs)
	return code, out.String(), errs.String()
}

// ran runs a job that must succeed.
func (g *gallery) ran(file, dir string, args ...string) (sum job.Summary) {
	g.t.Helper()
	code, out, errs := g.focus(g.t.Context(), append([]string{"run", file, "--json", "--quiet", "--out", dir}, args...)...)
	g.printed = errs
	require.Equal(g.t, cmd.ExitDone, code, errs)
	require.NoError(g.t, json.Unmarshal([]byte(out), &sum), out)
	require.True(g.t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	return sum
}
