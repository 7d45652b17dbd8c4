package view

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

// evaluated writes a training with an evaluation of each run, at the steps 0, 10, 20 and so on.
func evaluated(t *testing.T, runs ...viewtest.Run) (dir string) {
	t.Helper()
	dir = made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2})
	for i, r := range runs {
		e := rundir.Evaluation{TrainerStep: new(10 * i), Success: new(0.5), Run: fmt.Sprintf("evaluations/%06d", i+1), Scored: r.Tasks * r.Size}
		r.ID = "evaluation" // the rollouts of a task then have the same ids at each step
		require.NoError(t, r.Write(filepath.Join(dir, e.Run)))
		require.NoError(t, e.AppendTo(dir, 0))
	}
	return dir
}

// serveEvaluations waits until the stored evaluations of the training are indexed.
func serveEvaluations(t *testing.T, dir string) *Server {
	t.Helper()
	s := serve(t, Config{Runs: []string{dir}})
	for _, e := range evaluationsOf(s.runs[0].look(), "01234567") {
		if !e.Kept {
			continue
		}
		slowtest.WaitUntil(t, "the evaluation is indexed", func() bool {
			opened, err := s.open(e.R())
			require.NoError(t, err)
			return opened.Ready()
		})
	}
	return s
}

// click follows the first link of the page at an address whose markup has a text. It returns the new address and page.
func click(t *testing.T, s *Server, address, text string) (string, string) {
	t.Helper()
	_, page := get(t, s, address)
	for _, link := range regexp.MustCompile(`<a [^>]*href="([^"#]*)[^>]*>.*?</a>`).FindAllStringSubmatch(page, -1) {
		if !strings.Contains(link[0], text) {
			continue
		}
		from, err := url.Parse(address)
		require.NoError(t, err)
		to, err := from.Parse(html.UnescapeString(link[1]))
		require.NoError(t, err)
		code, next := get(t, s, to.String())
		require.Equal(t, http.StatusOK, code, "%s: %s", to, next)
		return to.String(), next
	}
	require.Failf(t, "no link", "%s has no link with %q", address, text)
	return "", ""
}

// saying returns a run of two tasks. Its replies have a word, and the rollouts of task 1 these rewards.
func saying(word string, rewards ...float64) viewtest.Run {
	return viewtest.Run{
		Tasks: 2, Size: len(rewards),
		Reward: func(task, member int) float64 { return float64(task) * rewards[member] },
		Text: func(task, member int) [4]string {
			return [4]string{fmt.Sprintf("Ask <b> %d", task), "I call.", "3", fmt.Sprintf("%s-%d-%d", word, task, member)}
		},
	}
}

func TestATaskIsReadBeforeAndAfterATraining(t *testing.T) {
	s := serveEvaluations(t, evaluated(t, saying("early", 1, 0, 0), saying("middle", 0, 0, 0), saying("late", 0, 1, 1)))
	_, page := click(t, s, "/01234567/", "<title>step 10:")
	require.Contains(t, page, "evaluation at step 10")
	require.Contains(t, page, "middle-1-0")
	_, events := get(t, s, "/events?once")
	require.Contains(t, events, `"01234567~2"`, "a page whose run has no events leaves for the start")

	comparison, page := click(t, s, "/01234567/", "Compare step 0 with step 20")
	require.Regexp(t, `(?s)Ask &lt;b&gt; 1.*<small>task-1</small>.*>0.333<.*>0.667<.*the same mean reward.*Ask &lt;b&gt; 0`, page)
	require.NotContains(t, page, "The files lack")
	require.NotContains(t, page, "Job files")

	// The second rollout of each side is the first one whose reward is nearest to the mean.
	both, _ := click(t, s, comparison, "Ask &lt;b&gt; 1")
	both += "&colour=none"
	_, page = get(t, s, both)
	require.Regexp(t, `first difference: turn 2, token 1<`, page)
	require.Regexp(t, `(?s)class="heads">.* step 0 <code>.* step 20 <code>.*early-1-1.*late-1-1`, withoutTokenMarkup(page))
	require.NotRegexp(t, `id="(next|prev)"`, page)
	_, page = click(t, s, both, `title="rollout 1: reward 1`)
	require.Regexp(t, `(?s)early-1-0.*late-1-1`, withoutTokenMarkup(page))
	require.NotContains(t, page, ` beside"`, "the left side has a rollout with the id of the right one")
	_, page = click(t, s, both, `title="rollout 3: reward 1`)
	require.Regexp(t, `(?s)early-1-1.*late-1-2`, withoutTokenMarkup(page))
	_, page = click(t, s, both, " step 20 <code>")
	require.Contains(t, page, "evaluation at step 20")

	_, page = click(t, s, comparison, ">10<")
	require.Contains(t, page, `step 10 <span class="dim">and</span> step 20`)
}

func withoutTokenMarkup(page string) string {
	return regexp.MustCompile(`</?(i|span|mark)\b[^>]*>`).ReplaceAllString(page, "")
}

func TestTheRightSideGetsItsLongTextsAndImagesFromItsOwnRun(t *testing.T) {
	late := saying("late", 1)
	short := late.Text
	late.Text = func(task, member int) [4]string {
		return [4]string{short(task, member)[0], "I call.", strings.Repeat("long\n", 100_000), "Done."}
	}
	dir := evaluated(t, saying("early", 0), late)
	s := serveEvaluations(t, dir)
	both, _ := click(t, s, "/compare/01234567~1/01234567~2", "Ask &lt;b&gt; 1")
	more, _ := click(t, s, both, "KB more")
	require.Contains(t, more, "/01234567~2/text/")
	image := picturetest.New(t, 8, 8, 1)
	require.NoError(t, picture.NewStore(filepath.Join(dir, "evaluations/000002")).Put(image))
	code, _ := get(t, s, "/01234567~1/picture/"+image.SHA256)
	require.Equal(t, http.StatusOK, code)
}

func TestEvaluationsThatShareARunAreComparedByTheirDraws(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "train-1")
	require.NoError(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2}.Write(dir))
	// Two levels of a game are played twice. Their ids have the same hash, and are new each time.
	require.NoError(t, viewtest.Run{
		ID: "evaluations", Tasks: 4, Size: 2,
		Text:   func(task, _ int) [4]string { return [4]string{fmt.Sprint("Level ", task%2), "I call.", "3", "Done."} },
		Reward: func(task, _ int) float64 { return []float64{0, 0.5, 1, 0.25}[task] },
		Edit: func(task int, tree *dataset.Tree) {
			tree.Task.ID = rollout.TaskID(fmt.Sprintf("00112233aabbccdd-%d-%d", task/2, task))
			tree.Task.Draw = rundir.Epochs + task
		},
	}.Write(filepath.Join(parent, "eval-1")))
	for step := range 2 {
		first := rundir.Epochs + 2*step
		e := rundir.Evaluation{TrainerStep: &step, Success: new(0.5), Run: "../eval-1", Draws: [2]int{first, first + 1}, Scored: 4 + step}
		require.NoError(t, e.AppendTo(dir, 0))
	}
	link := filepath.Join(t.TempDir(), "latest")
	require.NoError(t, os.Symlink(dir, link))
	s := serveEvaluations(t, link)
	comparison, page := click(t, s, "/01234567/", "Compare step 0 with step 1")
	require.Regexp(t, `(?s)mean reward</td><td class="num">0.25<.*>0.625<.*On 2 tasks.*Level 1.*>0.500<.*>0.250<.*Level 0.*>0.000<.*>1.000<`, page)
	require.Regexp(t, `(?s)success</td><td class="num">0[^<]*</td><td class="num">50[^<]*<.*rollouts</td><td class="num">4</td><td class="num">4<.*turns each</td><td class="num">2<`, page)
	require.NotContains(t, page, "<small>00112233")
	require.Contains(t, page, "The files lack 1 rollout of step 1.")
	_, page = click(t, s, comparison, ">step 1<")
	require.Contains(t, page, `"total">2 `)
	require.Contains(t, page, "Success at step 1: 50.0")
	require.Len(t, s.evaluations.all(), 1, "the run is read once")
}

func TestAnEvaluationWithoutItsRolloutsHasNoLink(t *testing.T) {
	dir := evaluated(t, saying("early", 0), saying("middle", 0), saying("late", 1))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "evaluations/000001")))
	elsewhere, err := filepath.Rel(dir, made(t, viewtest.Run{ID: "private", Tasks: 1, Size: 1}))
	require.NoError(t, err)
	require.NoError(t, os.Symlink(filepath.Join(dir, elsewhere), filepath.Join(dir, "evaluations/000005")))
	require.NoError(t, viewtest.Run{ID: "other", Tasks: 1, Size: 1}.Write(filepath.Join(dir, "../eval-other")))
	for i, folder := range []string{elsewhere, "evaluations/000005", "../eval-other"} {
		require.NoError(t, rundir.Evaluation{TrainerStep: new(30 + i), Success: new(1.0), Run: folder}.AppendTo(dir, 0))
	}
	s := serveEvaluations(t, dir)
	_, page := get(t, s, "/01234567/")
	require.Contains(t, page, "Compare step 10 with step 20")
	for _, name := range []string{"01234567~1", "01234567~4", "01234567~5", "01234567~6", "01234567~7", "01234567~x"} {
		require.NotContains(t, page, name)
		for _, path := range []string{"/" + name + "/", "/compare/01234567~2/" + name} {
			code, _ := get(t, s, path)
			require.Equal(t, http.StatusNotFound, code, path)
		}
	}
}

func TestOnlyEvaluationsOfTheSameTasksAreOfferedForAComparison(t *testing.T) {
	dir := evaluated(t, saying("early", 0), saying("middle", 0), saying("late", 1))
	for step := range 4 {
		e := rundir.Evaluation{Set: "other", TrainerStep: &step, Success: new(1.0)}
		if step == 3 {
			e.Run = "evaluations/000001"
		}
		require.NoError(t, e.AppendTo(dir, 0))
	}
	s := serveEvaluations(t, dir)
	_, page := get(t, s, "/01234567/")
	require.Equal(t, 1, strings.Count(page, ">Compare step"), "the other tasks have only one stored evaluation")
	_, page = get(t, s, "/compare/01234567~1/01234567~3")
	require.Contains(t, withoutTokenMarkup(page), `from step <a href="../01234567~1/01234567~3" aria-current="true">0</a> <a href="../01234567~2/01234567~3">10</a>`)
}

func TestTheGroupsOfATaskWithRenewedIDsArePooled(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 2, Size: 1,
		Text:   func(int, int) [4]string { return [4]string{"Play.", "I call.", "3", "Done."} },
		Reward: func(task, _ int) float64 { return float64(task) },
		Edit: func(task int, tree *dataset.Tree) {
			tree.Task.ID = rollout.TaskID(fmt.Sprint("00112233aabbccdd-0-", task))
		},
	})}})
	_, page := get(t, s, "/compare/01234567/01234567")
	require.Regexp(t, `(?s)On 1 task that.*>0.500<`, page)
}

func TestAComparisonShowsAllTasksOnRequest(t *testing.T) {
	const tasks = 2*maxFlips + 6
	before := viewtest.Run{Tasks: tasks, Size: 1, Reward: func(int, int) float64 { return 0 }}
	after := viewtest.Run{Tasks: tasks, Size: 1, Reward: func(task, _ int) float64 { return float64(task % 2 * task) }}
	s := serveEvaluations(t, evaluated(t, before, after))
	const comparison = "/compare/01234567~1/01234567~2"
	_, page := get(t, s, comparison)
	require.Equal(t, 2*maxFlips, strings.Count(page, `class="open"`))
	require.Regexp(t, `(?s)>task-1<.*>task-205<.*3 tasks in the middle.*And 3 more tasks`, page)
	_, page = click(t, s, comparison, "Show all")
	require.Equal(t, tasks, strings.Count(page, `class="open"`))
}
