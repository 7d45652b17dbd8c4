package jobs

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
)

// pictureSets has the files that Hugging Face datasets wrote.
const pictureSets = repository + "/dataset/taskfile/testdata/pictures/"

// fileJob returns a job that has its tasks among keys.
func (g *gallery) fileJob(keys string) string {
	return jobFile(g.t, "name: gallery\npolicy: "+g.section(g.server, "")+"\n"+keys)
}

// writeFile writes into a folder, and returns the path.
func writeFile(t *testing.T, folder, name string, data []byte) string {
	path := filepath.Join(folder, name)
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

// picturesByTask returns the bytes of the pictures in the rows of a run.
func picturesByTask(t *testing.T, dir string) map[string][][]byte {
	all := map[string][][]byte{}
	for _, s := range samplesIn(t, dir) {
		var files [][]byte
		for _, p := range s.Pictures {
			data, err := os.ReadFile(filepath.Join(dir, "pictures", p.SHA256))
			require.NoError(t, err)
			files = append(files, data)
		}
		all[string(s.TaskID)] = files
	}
	return all
}

func TestADataSetWithPicturesPlaysAsPublished(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	read := func(name string) []byte {
		data, err := os.ReadFile(pictureSets + name)
		require.NoError(t, err)
		return data
	}
	want := [][][]byte{{read("red.png")}, {read("blue.png"), read("green.jpg")}}
	sets, err := filepath.Abs(pictureSets)
	require.NoError(t, err)
	for name, c := range map[string]struct {
		keys string
		want [][][]byte
	}{
		"geometry3k": {"tasks: " + sets + "/geometry3k.parquet", want},
		"mixture":    {fmt.Sprintf("mix: [{name: a, tasks: %s/verl.parquet}, {name: b, tasks: %[1]s/trl.parquet}]", sets), append(want, want...)},
	} {
		t.Run(name, func(t *testing.T) {
			file, dir := g.fileJob(c.keys+"\nreward: exact"), newDir(t)
			digest := g.ran(file, dir).Verified.Digest
			var got [][][]byte
			for _, files := range picturesByTask(t, dir) {
				got = append(got, files)
			}
			assert.ElementsMatch(t, c.want, got)

			shared, err := g.withWorker(file, newDir(t), job.Options{})
			require.NoError(t, err)
			assert.Equal(t, digest, shared.Verified.Digest)

			rows := samplesIn(t, dir)
			last := rows[len(rows)-1]
			code, out, errs := g.focus(t.Context(), "replay", dir, string(last.RolloutID))
			require.Equal(t, cmd.ExitDone, code, errs)
			assert.Contains(t, out, last.Pictures[0].SHA256)
		})
	}
}

func TestTasksShowsPictures(t *testing.T) {
	tasks, err := filepath.Abs(pictureSets + "geometry3k.parquet")
	require.NoError(t, err)
	code, out, errs := focus(t, "tasks", jobFile(t, "{tasks: "+tasks+", reward: exact, policy: tinylm}"))
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Regexp(t, `(?m)^pictures +images$`, out)
	assert.Contains(t, out, "Is [image 8×6] like [image 8×6]?")
}

func TestATextModelIsRefusedAlsoIfTheFirstRowIsText(t *testing.T) {
	slowtest.Mark(t)
	folder := t.TempDir()
	writeFile(t, folder, "a.png", picturetest.PNG(t, 8, 8, 0))
	tasks := writeFile(t, folder, "tasks.jsonl", []byte(`{"prompt": "p", "answer": 1}`+"\n"+`{"prompt": "q", "answer": 1, "screenshot": "a.png"}`))
	file, dir := jobFile(t, "{tasks: {path: "+tasks+", skip_bad_rows: true}, reward: exact, policy: tinylm, agent: {max_tokens: 1}}"), newDir(t)
	code, _, errs := focus(t, "run", file, "--quiet", "--out", dir)
	require.Equal(t, cmd.ExitRefused, code, errs)
	assert.Contains(t, errs, "policy: the task at "+tasks+":2 has an image")
	assert.NoDirExists(t, dir)

	assert.Equal(t, 2, ran(t, file, "--out", dir, "--set", "tasks.ignore_media=true").Groups)

	// These rows are other tasks with their pictures, also for a model that takes them.
	g := newGallery(t)
	file, dir = g.fileJob("reward: exact\ntasks: {path: "+tasks+"}"), newDir(t)
	g.ran(file, dir, "--set", "tasks.ignore_media=true")
	code, _, errs = g.focus(t.Context(), "run", file, "--quiet", "--out", dir, "--resume")
	require.Equal(t, cmd.ExitRefused, code, errs)
	assert.Contains(t, errs, "or set tasks.ignore_media: true")
}

func TestAPictureFileThatChanges(t *testing.T) {
	slowtest.Mark(t)
	for name, id := range map[string]string{"with ids": "id", "without ids": "name"} {
		t.Run(name, func(t *testing.T) {
			g := newGallery(t)
			folder := t.TempDir()
			var rows []byte
			for i := range 3 {
				writeFile(t, folder, fmt.Sprint(i, ".png"), picturetest.PNG(t, 64, 64, i))
				rows = fmt.Appendf(rows, `{%q: "t%d", "prompt": "Look", "answer": 1, "image": "%[2]d.png"}`+"\n", id, i)
			}
			file := g.fileJob("tasks: " + writeFile(t, folder, "tasks.jsonl", rows) + "\nreward: exact\nsearch: {kind: group, size: 2}")
			plain, resumed := newDir(t), newDir(t)
			want := g.ran(file, plain).Verified.Digest
			g.stopped(file, resumed, 4) // the second reply for the second task

			other := picturetest.PNG(t, 64, 64, 9)
			writeFile(t, folder, "1.png", other)
			code, _, errs := g.focus(t.Context(), "run", file, "--quiet", "--out", resumed, "--resume")
			require.Equal(t, cmd.ExitBroke, code, errs)
			require.Contains(t, errs, "tasks.jsonl:2: an image")

			asked := g.requests()
			reused := g.ran(file, newDir(t), "--reuse", plain)
			assert.Equal(t, 2, g.requests()-asked, "only the changed task is sampled again")
			assert.Equal(t, g.ran(file, newDir(t)).Verified.Digest, reused.Verified.Digest)
			assert.NotEqual(t, want, reused.Verified.Digest)

			writeFile(t, folder, "1.png", picturetest.PNG(t, 64, 64, 1))
			assert.Equal(t, want, g.ran(file, resumed, "--resume").Verified.Digest)
		})
	}
}

func TestAWorkerFollowsASolvedConversationWithPictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file, first := g.job("search: {kind: group, size: 6}"), newDir(t)
	g.ran(file, first)
	keys := "search: {kind: group, size: 2}\nenv: gallery\ntasks: {count: 2, start: {from: " + first + "}}"
	alone := newDir(t)
	want := g.ran(g.fileJob(keys), alone).Verified.Digest
	require.Positive(t, samplesIn(t, alone)[0].GivenTurns)
	shared, err := g.withWorker(g.fileJob(keys), newDir(t), job.Options{})
	require.NoError(t, err)
	assert.Equal(t, want, shared.Verified.Digest)
}

func TestEvalTellsProblemsApartByTheirPictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	var rows []byte
	for i := range 2 {
		rows = fmt.Appendf(rows, `{"prompt": "Look", "answer": 1, "image": %q}`+"\n", base64.StdEncoding.EncodeToString(picturetest.PNG(t, 64, 64, i)))
	}
	code, out, errs := g.focus(t.Context(), "eval", g.fileJob("reward: exact\ntasks: "+writeFile(t, t.TempDir(), "tasks.jsonl", rows)), "--json", "--quiet")
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Contains(t, out, `"problems": 2`)
}

func TestAnEvaluationFindsPictureFilesAsPlayDoes(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	t.Chdir(t.TempDir())
	// Each size is new, so the server must be asked for its ids.
	rowsWith := func(height int) string {
		name := writeFile(t, ".", fmt.Sprint(height, ".png"), picturetest.PNG(t, 64, height, 1))
		return fmt.Sprintf(`{"rows": [{"prompt": "Look", "answer": 1, "image": %q}]}`, name)
	}
	call, end := g.serveJob(g.fileJob("reward: exact\nsearch: {kind: group, size: 2}"), newDir(t))
	defer end()
	for i, route := range []string{"play", "evaluate", "play"} {
		status, answer := call("POST", route, rowsWith(64+32*i))
		require.Equal(t, http.StatusOK, status, "%s: %s", route, answer)
	}
}

func TestAKeyNamesTheFolderOfPictures(t *testing.T) {
	slowtest.Mark(t)
	const row = `{"prompt": "Look", "answer": 1, "image": "1.png"}`
	g := newGallery(t)
	file := g.fileJob("reward: exact\nsearch: {kind: group, size: 2}\ntasks: {picture_folder: shots}")
	preview := []string{"tasks", file, "--set", "tasks.path=" + textFile(t, "t.jsonl", row)}
	_, _, errs := focus(t, preview...)
	require.Contains(t, errs, `tasks.picture_folder: there is no folder "shots"`)

	folder := filepath.Join(filepath.Dir(file), "shots")
	require.NoError(t, os.Mkdir(folder, 0o700))
	writeFile(t, folder, "1.png", picturetest.PNG(t, 64, 96, 1))
	require.Contains(t, allPrinted(t, preview...), "[image 64×96]")
	call, end := g.serveJob(file, newDir(t))
	defer end()
	for _, route := range []string{"play", "evaluate"} {
		status, answer := call("POST", route, `{"rows": [`+row+`]}`)
		require.Equal(t, http.StatusOK, status, "%s: %s", route, answer)
	}
}

// boundPolicy counts how often it is given a context.
type boundPolicy struct {
	policy.Policy
	binds *atomic.Int64
}

func (p boundPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Bind = func(context.Context) func() {
		p.binds.Add(1)
		return func() {}
	}
	return can
}

func TestAJobThatBorrowsAPolicyLeavesItsContextAlone(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file := g.job(galleryGroup)
	owner, err := job.Load(g.registry(), file, nil)
	require.NoError(t, err)
	live, err := owner.Open(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, live.Close()) }()

	var binds atomic.Int64
	borrower, err := job.Load(g.registry(), file, nil)
	require.NoError(t, err)
	borrower.Policy = boundPolicy{live.Model.Policy, &binds}
	_, err = borrower.Run(t.Context(), job.Options{Out: newDir(t)})
	require.NoError(t, err)
	require.Zero(t, binds.Load())
}

func TestTheFirstRowsOfATrainerMayHavePictures(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	// The first row becomes a prompt before the engine runs, and its size is new to the policy.
	call, end := g.serveJob(g.fileJob("reward: exact\nsearch: {kind: group, size: 2}"), newDir(t))
	defer end()
	file := writeFile(t, t.TempDir(), "1.png", picturetest.PNG(t, 160, 96, 1))
	status, answer := call("POST", "play", fmt.Sprintf(`{"rows": [{"prompt": "Look", "answer": 1, "image": %q}]}`, file))
	require.Equal(t, http.StatusOK, status, "%s", answer)
	require.Contains(t, string(answer), picturetest.New(t, 160, 96, 1).SHA256)
}

func TestTasksDownloadTheirPicturesTogether(t *testing.T) {
	slowtest.Mark(t)
	const tasks = 40
	// The check of the first rows reads them one by one, and ends before these two.
	second := make(chan struct{})
	var downloads atomic.Int64
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(r.URL.Path[1:])
		switch n {
		case tasks - 2:
			select {
			case <-second:
			case <-r.Context().Done():
			}
		case tasks - 1:
			downloads.Add(1)
			close(second)
		}
		_, _ = w.Write(picturetest.PNG(t, 64, 64, n))
	}))
	defer site.Close()
	g := newGallery(t)
	dir := newDir(t)
	g.ran(g.downloadingJob(site.URL, tasks), dir)
	samples := samplesIn(t, dir)
	require.Len(t, samples, tasks)
	for _, s := range samples {
		n, err := strconv.Atoi(string(s.TaskID))
		require.NoError(t, err)
		require.Equal(t, picturetest.New(t, 64, 64, n).SHA256, s.Pictures[0].SHA256)
	}
	require.EqualValues(t, 1, downloads.Load())
}

func TestTheEndOfAJobEndsItsDownloads(t *testing.T) {
	slowtest.Mark(t)
	const tasks = 40
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var attempts atomic.Int64
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == fmt.Sprint("/", tasks-1) {
			attempts.Add(1)
			stop()
			<-r.Context().Done()
		}
		_, _ = w.Write(picturetest.PNG(t, 64, 64, 1))
	}))
	defer site.Close()
	g := newGallery(t)
	g.focus(ctx, "run", g.downloadingJob(site.URL, tasks), "--quiet", "--out", newDir(t))
	require.EqualValues(t, 1, attempts.Load())
}

// downloadingJob returns a job whose task n has the picture at site/n.
func (g *gallery) downloadingJob(site string, tasks int) string {
	var rows []byte
	for n := range tasks {
		rows = fmt.Appendf(rows, `{"id": "%d", "prompt": "Look", "answer": 1, "image": "%s/%[1]d"}`+"\n", n, site)
	}
	file := writeFile(g.t, g.t.TempDir(), "tasks.jsonl", rows)
	return g.fileJob("reward: exact\nsearch: {kind: group, size: 1}\ntasks: {download_pictures: true, path: " + file + "}")
}
