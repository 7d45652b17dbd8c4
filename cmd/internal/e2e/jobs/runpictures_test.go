package jobs

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/cluster"
	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/policy/server"
	"focus/rollout"
)

const (
	galleryGroup = "search: {kind: group, size: 3}"
	galleryTree  = "search: {kind: spo-tree, widths: [2, 2]}"
	galleryFold  = galleryGroup + "\ncontext: {kind: summarize, trigger: {kind: prompt_tokens, max: 50}}"
)

// withWorker plays a job on one worker.
func (g *gallery) withWorker(file, dir string, o job.Options) (job.Summary, error) {
	return g.withWorkerIn(g.t.TempDir(), 0, file, dir, o)
}

// withWorkerIn is withWorker with the worker's folder and the length of a lease.
func (g *gallery) withWorkerIn(folder string, lease time.Duration, file, dir string, o job.Options) (job.Summary, error) {
	text, err := os.ReadFile(file)
	require.NoError(g.t, err)
	plan, err := job.Parse(g.registry(), file, text, nil)
	require.NoError(g.t, err)
	access := queue.Access{Token: "a-token"}
	ctx, stop := context.WithCancel(g.t.Context())
	worked := make(chan struct{})
	plan.Workers = cluster.NewOwner(cluster.Config{Listen: "127.0.0.1:0", Lease: lease, Access: access, Ready: func(url string) {
		go func() {
			defer close(worked)
			_, _ = cluster.Work(ctx, cluster.WorkerConfig{URL: url, Access: access, Registry: g.registry(), Dir: folder, Wait: time.Minute, Notice: io.Discard})
		}()
	}})
	o.Out = dir
	sum, err := plan.Run(ctx, o)
	stop()
	<-worked
	return sum, err
}

// stopped plays a job until its nth request, at which it is cancelled.
func (g *gallery) stopped(file, dir string, n int) {
	text, err := os.ReadFile(file)
	require.NoError(g.t, err)
	plan, err := job.Parse(g.registry(), file, text, []string{"run.concurrency=1"})
	require.NoError(g.t, err)
	ctx, stop := context.WithCancel(g.t.Context())
	defer stop()
	g.onRequest(func(string, *fake.Request) []rollout.TokenID {
		n--
		if n == 0 {
			stop()
		}
		return nil
	})
	sum, _ := plan.Run(ctx, job.Options{Out: dir})
	require.True(g.t, sum.Stopped)
}

func TestPicturesGiveOneDigestOnEveryWay(t *testing.T) {
	slowtest.Mark(t)
	for name, keys := range map[string]string{
		"group":       galleryGroup,
		"tree":        galleryTree,
		"fold":        galleryFold,
		"keep recent": galleryGroup + "\ncontext: {kind: keep_recent, keep: 1, trigger: {kind: prompt_tokens, max: 50}}",
		"mixture":     galleryGroup + "\nmix: [{name: a, env: gallery, tasks: {count: 1}}, {name: b, env: gallery, tasks: {count: 1, offset: 1}}]",
	} {
		t.Run(name, func(t *testing.T) {
			g := newGallery(t)
			file, plain := g.job(keys), newDir(t)
			want := g.ran(file, plain).Verified.Digest
			asked := g.requests()
			rows := samplesIn(t, plain)
			for _, s := range rows {
				require.True(t, s.Valid)
				require.NotEmpty(t, s.Pictures)
			}

			resumed := newDir(t)
			g.stopped(file, resumed, asked/2)
			assert.Equal(t, want, g.ran(file, resumed, "--resume").Verified.Digest, "resumed")

			shared, err := g.withWorker(file, newDir(t), job.Options{})
			require.NoError(t, err)
			assert.Equal(t, want, shared.Verified.Digest, "with a worker")

			g.swapped = true
			swapped := g.ran(file, newDir(t), "--reuse", plain)
			assert.NotEqual(t, want, swapped.Verified.Digest, "swapped")
			assert.Zero(t, swapped.Replies.Reused)
			g.swapped = false

			require.NoError(t, g.server.Close())
			assert.Equal(t, want, g.ran(file, newDir(t), "--reuse", plain).Verified.Digest, "reused without a server")
			code, out, errs := g.focus(t.Context(), "replay", plain, string(rows[0].RolloutID))
			require.Equal(t, cmd.ExitDone, code, errs)
			assert.Contains(t, out, "Look:[picture "+rows[0].Pictures[0].SHA256+"] what is it?")
		})
	}
}

func TestLoggedPicturesOfAWorkerReachTheOwner(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.playOnce = true
	file, dir := g.job(galleryGroup), newDir(t)
	sum, err := g.withWorker(file, dir, job.Options{})
	require.NoError(t, err)

	// Only the log names the picture of a last observation. Without it, the environment would play again.
	played := g.steps.Load()
	code, _, errs := g.focus(t.Context(), "replay", dir, string(samplesIn(t, dir)[0].RolloutID))
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Equal(t, played, g.steps.Load())

	require.NoError(t, g.server.Close())
	reused, err := g.withWorker(file, newDir(t), job.Options{Reuse: dir})
	require.NoError(t, err)
	require.Equal(t, sum.Verified.Digest, reused.Verified.Digest)
}

func TestAFoldShowsThePicturesThatFit(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	dir := newDir(t)
	g.ran(g.job(galleryFold), dir)
	rows := samplesIn(t, dir)
	require.Equal(t, dataset.KindFold, rows[1].Kind)
	before, fold := rows[0].Pictures, rows[1].Pictures
	require.Len(t, fold, len(before)+1, "also the observation that has fired the trigger")
	for i, p := range before {
		require.Equal(t, p.SHA256, fold[i].SHA256)
	}
	text, _ := g.chat.Decode(rows[1].TokenIDs)
	require.Contains(t, text, "Look:[picture 1] what is it?")

	// Each picture has 402 ids. Three fit the window, but not beside the instruction of a fold.
	g.side = 640
	g.server = g.serve(func(c *fake.Config) { c.Window = 1500 })
	for _, manager := range []string{
		"{kind: summarize, trigger: {kind: prompt_tokens, max: 1000}}",
		"{kind: prefix_summary, reserve_tokens: 400, keep_recent_tokens: 300}", // the texts alone are far shorter
	} {
		dir = newDir(t)
		g.ran(g.job(galleryGroup+"\ncontext: "+manager), dir)
		rows = samplesIn(t, dir)
		require.Equal(t, dataset.KindFold, rows[1].Kind, manager)
		require.NotEmpty(t, rows[1].Pictures, manager)
		require.Equal(t, rollout.StopEnvDone, rows[1].StopReason, manager)
		text, _ = g.chat.Decode(rows[1].TokenIDs)
		require.Contains(t, text, "Look:[picture 1] what is it?", manager)
		lines, _ := exported(t, dir, "--notes", "--keep-truncated")
		require.Contains(t, exportedColumn(lines, "[kind,images.#]"), fmt.Sprintf(`["fold",%d]`, len(rows[1].Pictures)), manager)
		if strings.Contains(manager, "summarize") {
			require.Equal(t, rows[0].Pictures[0].SHA256, rows[1].Pictures[0].SHA256)
			require.Len(t, rows[1].Pictures, len(rows[0].Pictures), "the unread one is left out, because it stays")
		}
	}
}

func TestASampledPictureTokenIsScoredAndNotTrained(t *testing.T) {
	slowtest.Mark(t)
	for name, c := range map[string]struct {
		keys, when string
		reply      []rollout.TokenID
	}{
		"first id":  {galleryGroup, "Look", []rollout.TokenID{picturetest.ImagePad, 50}},
		"later id":  {galleryGroup, "Next", []rollout.TokenID{50, picturetest.VisionStart, 50}},
		"in a tree": {galleryTree, "Next", []rollout.TokenID{50, picturetest.VideoPad}},
		"in a fold": {galleryFold, "[picture 1]", []rollout.TokenID{50, picturetest.ImagePad}},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGallery(t)
			once := c.reply
			g.onRequest(func(prompt string, _ *fake.Request) (ids []rollout.TokenID) {
				if strings.Contains(prompt, c.when) {
					ids, once = once, nil
				}
				return ids
			})
			dir := newDir(t)
			sum := g.ran(g.job(c.keys+"\ncredit: drgrpo"), dir, "--set", "run.concurrency=1")
			require.Equal(t, 1, sum.Stops[rollout.StopPictureToken])
			require.Equal(t, sum.Finished, sum.Scored)
			require.Contains(t, g.printed, "sampled a token that only an image may have")
			total := map[rollout.GroupID]float32{}
			for _, s := range samplesIn(t, dir) {
				require.Equal(t, s.StopReason == rollout.StopPictureToken, s.Info.Invalid == dataset.InvalidPictureToken)
				for i, id := range s.TokenIDs {
					require.False(t, s.SampledMask[i] == 1 && id >= picturetest.VisionStart)
				}
				if s.Valid && s.IsLastRow {
					total[s.GroupID] += s.Advantages[s.Len()-1]
				}
			}
			for _, sum := range total {
				if c.keys != galleryTree {
					require.InDelta(t, 0, sum, 1e-6, "the baseline is that of the trained rollouts")
				}
			}
		})
	}
}

func TestAPictureThatCannotBeSeenStopsTheJob(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	blind := g.serve(func(c *fake.Config) { c.Pictures = fake.Pictures{} })
	for name, c := range map[string]struct{ keys, set, want string }{
		"embedded model": {galleryGroup, "policy=tinylm", "reads only text"},
		"text server":    {galleryGroup, "policy.url=" + blind.URL, "vision-language model"},
		"teacher":        {galleryGroup + "\nteacher: " + g.section(blind, ""), "name=a", "vision-language model"},
	} {
		for _, g.textTasks = range []bool{false, true} {
			dir := newDir(t)
			code, _, errs := g.focus(t.Context(), "run", g.job(c.keys), "--quiet", "--out", dir, "--set", c.set, "--set", "tasks.skip_bad_rows=true", "--set", "agent.max_tokens=4")
			require.Equal(t, cmd.ExitRefused, code, "%s, %t: %s", name, g.textTasks, errs)
			require.Contains(t, errs, c.want, name)
			run, err := dataset.Read(dir)
			require.Equal(t, g.textTasks, err == nil, "%s: a picture in the first task refuses the job before it begins", name)
			if err == nil {
				require.Empty(t, run.Manifest.Shards, name)
			}
		}
	}
	g.server = blind
	_, err := g.withWorker(g.job(galleryGroup), newDir(t), job.Options{})
	require.ErrorAs(t, err, new(*job.RefusedError))
}

func TestAValueModelMustSayThatItReadsPictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.textTasks = true
	for reads, want := range map[bool]int{false: cmd.ExitRefused, true: cmd.ExitDone} {
		r := g.registry()
		cmd.RegisterValue(r, "own", "", func(struct{}) (cmd.ValueModel, error) {
			return cmd.ValueModel{ReadsPictures: reads, Values: func(_ context.Context, s []rollout.State) []*float64 {
				return slices.Repeat([]*float64{new(0.5)}, len(s))
			}}, nil
		})
		var errs strings.Builder
		code := cmd.Run(t.Context(), r, []string{"run", g.job(galleryTree + "\nvalue: own"), "--quiet", "--out", newDir(t)}, io.Discard, &errs)
		require.Equal(t, want, code, errs.String())
	}
}

func TestTooManyPicturesGiveNoReward(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.many = picture.MaxInRollout
	code, _, errs := g.focus(t.Context(), "run", g.job("search: {kind: group, size: 1}"), "--quiet", "--out", newDir(t))
	require.Equal(t, cmd.ExitGaveUp, code, errs)
	require.Contains(t, errs, "the prompt has 501 pictures")
}

func TestAPictureThatFillsTheWindowEndsItsRolloutAsATextWould(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.server = g.serve(func(c *fake.Config) { c.Window = 400 })
	g.textTasks = true
	g.side = 700
	dir := newDir(t)
	g.ran(g.job(galleryGroup), dir)
	rows := samplesIn(t, dir)
	require.Len(t, rows, 6)
	for _, s := range rows {
		require.EqualValues(t, rollout.StopContextFull, s.StopReason)
		require.NotNil(t, s.Reward)
		require.Empty(t, s.Pictures)
	}

	// A fold leaves the picture out, so the rollout goes on.
	dir = newDir(t)
	g.ran(g.job(galleryFold), dir)
	rows = samplesIn(t, dir)
	require.EqualValues(t, rollout.StopEnvDone, rows[len(rows)-1].StopReason)
	for _, s := range rows {
		require.NotNil(t, s.Reward)
		require.Empty(t, s.Pictures)
	}
}

func TestATeacherSeesThePicturesAfterItsHint(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	srv := g.serve(func(c *fake.Config) { c.Seed = 7 })
	direct := server.Defaults()
	direct.URL, direct.Tokenizer = srv.URL, g.folder
	oracle, err := server.Open(t.Context(), direct)
	require.NoError(t, err)
	defer func() { require.NoError(t, oracle.Close()) }()
	require.NoError(t, oracle.Probe(t.Context()))

	dir := newDir(t)
	g.ran(g.job(galleryTree+"\nteacher: "+g.section(srv, ", hint: solution")), dir)
	for _, s := range samplesIn(t, dir) {
		messages, err := s.Conversation()
		require.NoError(t, err)
		messages[0].Content += "\n\nzebra"
		got := teacherLogprobs(s)
		require.Len(t, s.Info.Turns, galleryTurns)
		for i, turn := range s.Info.Turns {
			prompt, err := oracle.Prepare(messages[:1+2*i], nil)
			require.NoError(t, err)
			want, err := oracle.Score(t.Context(), prompt.Tokens, s.TokenIDs[turn.At:turn.At+turn.N])
			require.NoError(t, err)
			require.Equal(t, want, got[turn.At:turn.At+turn.N], "turn %d", i)
		}
	}
}

func TestTheJudgeSeesThePictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.penalty = 1
	var judged atomic.Int64
	url := chatAPI(t, func(r gjson.Result) string {
		if r.Get("messages.#").Int() == 1 {
			return `{"content": "OK"}`
		}
		judged.Add(1)
		parts := r.Get("messages.1.content").Array()
		assert.Len(t, parts, 2*(galleryTurns+1)+1)
		assert.Equal(t, "[picture 1] ", parts[0].Get("text").Str)
		data, err := picture.DecodeBase64(parts[1].Get("image_url.url").Str)
		assert.NoError(t, err)
		assert.Contains(t, [][]byte{picturetest.PNG(t, 64, 64, 0), picturetest.PNG(t, 64, 64, 1)}, data)
		assert.Contains(t, parts[len(parts)-1].Get("text").Str, `"turn":1,"reply"`)
		assert.Contains(t, parts[len(parts)-1].Get("text").Str, `"saw":["Next:[picture 3]"]`)
		return `{"content": "Mistake turn: 1"}`
	})
	file := g.job(fmt.Sprintf("credit: drgrpo\nsearch: {kind: rewind, size: 2, branches: 2, judge: {url: %q, model: m, retries: -1}}", url))
	g.ran(file, newDir(t))
	require.Positive(t, judged.Load())

	blind := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "image_url") {
			http.Error(w, `{"error": {"message": "m is not a multimodal model"}}`, http.StatusBadRequest)
			return
		}
		_, _ = io.WriteString(w, `{"data": [{"id": "m"}], "choices": [{"message": {"content": "OK"}, "finish_reason": "stop"}]}`)
	}))
	defer blind.Close()
	code, _, errs := g.focus(t.Context(), "run", file, "--quiet", "--out", newDir(t), "--set", "search.judge.url="+blind.URL)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "use a judge that sees them")
}

func TestRolloutsStartAfterGivenTurnsWithPictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file := g.job("search: {kind: group, size: 6}")
	first, second := newDir(t), newDir(t)
	g.ran(file, first)
	want := g.ran(file, second, "--set", "tasks.start.from="+first).Verified.Digest
	for _, s := range samplesIn(t, second) {
		require.EqualValues(t, galleryTurns-1, s.GivenTurns)
		require.Len(t, s.Pictures, galleryTurns)
	}
	for _, name := range []string{"export.jsonl", "export.parquet"} {
		export := filepath.Join(t.TempDir(), name)
		code, _, errs := g.focus(t.Context(), "export", first, "--out", export)
		require.Equal(t, cmd.ExitDone, code, errs)
		assert.Equal(t, want, g.ran(file, newDir(t), "--set", "tasks.start.from="+export).Verified.Digest, name)
	}
}

// serveJob starts focus job, and returns what calls its routes and what ends it.
func (g *gallery) serveJob(file, dir string) (call func(method, path, body string) (int, []byte), end func()) {
	t := g.t
	ctx, stop := context.WithCancel(t.Context())
	from, to := io.Pipe()
	ended := make(chan int)
	go func() { ended <- cmd.Run(ctx, g.registry(), []string{"job", file, "--out", dir}, to, io.Discard) }()
	line, err := bufio.NewReader(from).ReadBytes('\n')
	require.NoError(t, err)
	var at struct{ URL, Key string }
	require.NoError(t, json.Unmarshal(line, &at))
	call = func(method, path, body string) (int, []byte) {
		r, err := http.NewRequestWithContext(ctx, method, at.URL+"/v1/"+path, strings.NewReader(body))
		require.NoError(t, err)
		r.Close = true
		if !strings.HasSuffix(path, "?anonymous") {
			r.Header.Set("Authorization", "Bearer "+at.Key)
		}
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		data, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		return answer.StatusCode, data
	}
	return call, func() {
		stop()
		<-ended
	}
}

func TestATrainerGetsPicturesAlsoAfterARestart(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file, dir := g.job(galleryGroup), newDir(t)
	call, end := g.serveJob(file, dir)
	status, first := call("POST", "batch", `{"groups": 1}`)
	require.Equal(t, http.StatusOK, status, "%s", first)
	_, state := call("GET", "state", "")
	end()

	call, end = g.serveJob(file, dir)
	defer end()
	status, answer := call("PUT", "state", string(state))
	require.Equal(t, http.StatusOK, status, "%s", answer)
	status, second := call("POST", "batch", `{"groups": 1}`)
	require.Equal(t, http.StatusOK, status, "%s", second)
	for seed := range 2 {
		hash := g.picture(seed).SHA256
		require.NotEqual(t, strings.Contains(string(first), hash), strings.Contains(string(second), hash), "each task comes once")
		status, data := call("GET", "pictures/"+hash, "")
		require.Equal(t, http.StatusOK, status)
		require.Equal(t, picturetest.PNG(t, 64, 64, seed), data)
	}
	for path, want := range map[string]int{
		g.picture(0).SHA256 + "?anonymous": http.StatusUnauthorized, strings.Repeat("0", 64): http.StatusNotFound, "..%2Frun.json": http.StatusNotFound,
	} {
		status, _ := call("GET", "pictures/"+path, "")
		require.Equal(t, want, status, path)
	}
}
