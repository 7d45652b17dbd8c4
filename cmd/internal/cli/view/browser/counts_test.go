package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

// playedRun is a run that the program has made.
type playedRun struct {
	dir, name string
	// printed is the summary of the job.
	printed string
}

// playJob runs a job with the built-in model.
func playJob(t *testing.T, focus, job string) playedRun {
	t.Helper()
	file := filepath.Join(t.TempDir(), "job.yaml")
	require.NoError(t, os.WriteFile(file, []byte("seed: 1\npolicy: tinylm\n"+job), 0o600))
	dir := filepath.Join(filepath.Dir(file), "run")
	printed, err := exec.Command(focus, "run", file, "--out", dir).CombinedOutput()
	require.NoError(t, err, "%s", printed)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	return playedRun{dir, string(run.Manifest.RunID[:8]), string(printed)}
}

// serveNamed shows runs whose names the test does not choose, and returns the address of their list.
func serveNamed(t *testing.T, dirs ...string) string {
	t.Helper()
	pages, err := view.New(view.Config{Runs: dirs})
	require.NoError(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(func() {
		pages.Stop()
		server.Close()
		pages.Close()
	})
	return server.URL + "/"
}

// visit opens a page and waits until it has all that its run has.
func visit(t *testing.T, ctx context.Context, address string) {
	t.Helper()
	do(t, ctx, chromedp.Navigate(address))
	until(t, ctx, `document.readyState == "complete" && !document.body.innerText.includes("Reading the index")`)
}

// textsOf returns the text of each element, without the spaces between the thousands of a number.
func textsOf(t *testing.T, ctx context.Context, selector string) []string {
	t.Helper()
	return eval[[]string](t, ctx, `[...document.querySelectorAll('`+selector+`')].map((e) => e.textContent.replaceAll("\u202f", "").trim())`)
}

// mistakesOnPage adds up the table of mistakes by cause.
func mistakesOnPage(t *testing.T, ctx context.Context) map[string]int {
	t.Helper()
	sums := map[string]int{}
	causes := textsOf(t, ctx, ".mistakes tbody td:first-child")
	for i, text := range textsOf(t, ctx, ".mistakes td.turns") {
		turns, err := strconv.Atoi(text)
		require.NoError(t, err)
		sums[causes[i]] += turns
	}
	return sums
}

// mistakesInRows counts the different turns of a task that have a mistake, without the index.
func mistakesInRows(t *testing.T, dir, task string) map[string]int {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	sums, seen := map[string]int{}, map[[2]int]bool{}
	for row, err := range run.Samples() {
		require.NoError(t, err)
		for _, turn := range row.Info.Turns {
			if at := [2]int{int(turn.Node), turn.Turn}; string(row.TaskID) == task && turn.Failure != nil && !seen[at] {
				seen[at] = true
				sums[turn.Failure.Cause]++
			}
		}
	}
	return sums
}

func TestMistakesInTreesAreThoseOfInspect(t *testing.T) {
	focus, ctx := program(t), browser(t)
	for _, c := range []struct{ search, shows string }{
		{"{kind: vineppo, chains: 2, probes: 1}", "value probes"},
		{"{kind: beam}", "counted by the job, and not stored"},
	} {
		run := playJob(t, focus, "tasks: {count: 2}\nenv: calculator\nagent: {max_steps: 4, max_tokens: 48}\nsampling: {temperature: 2}\nsearch: "+c.search)
		printed, err := exec.Command(focus, "inspect", run.dir, "--json").Output()
		require.NoError(t, err)
		var inspected struct{ Mistakes map[string]int }
		require.NoError(t, json.Unmarshal(printed, &inspected))
		total := 0
		for _, n := range inspected.Mistakes {
			total += n
		}
		turns := regexp.MustCompile(`(\d+) sampled in all`).FindStringSubmatch(run.printed)
		require.NotNil(t, turns, run.printed)

		base := serveNamed(t, run.dir) + run.name + "/"
		visit(t, ctx, base+"?show=mistakes")
		require.Equal(t, inspected.Mistakes, mistakesOnPage(t, ctx), c.search)
		page := textsOf(t, ctx, "main")[0]
		require.Contains(t, page, fmt.Sprintf("In %d of %s sampled turns the model made a mistake", total, turns[1]))
		require.Contains(t, page, c.shows)

		const links = ".mistakes td.num a"
		counts := textsOf(t, ctx, links)
		require.NotEmpty(t, counts)
		// Fetching the lists is much quicker than showing each of them.
		eval[bool](t, ctx, `(Promise.all([...document.querySelectorAll('`+links+`')].map(async (a) => {
			const list = new DOMParser().parseFromString(await (await fetch(a.href)).text(), "text/html")
			return list.querySelector(".total").textContent.split(" ")[0]
		})).then((all) => window.totals = all), true)`)
		until(t, ctx, "window.totals")
		require.Equal(t, counts, eval[[]string](t, ctx, "window.totals"), "each link leads to as many rollouts as it says")

		const task = "calculator-1-1"
		visit(t, ctx, base+"?show=mistakes&q="+url.QueryEscape("task:"+task))
		require.NotEmpty(t, mistakesOnPage(t, ctx))
		require.Equal(t, mistakesInRows(t, run.dir, task), mistakesOnPage(t, ctx))
		click(t, ctx, ".mistakes a.open")
		until(t, ctx, `document.querySelector("#found:target")`)
	}
}

func TestAComparisonPairsOnlyEqualTasks(t *testing.T) {
	focus, ctx := program(t), browser(t)
	const job = "tasks: {count: 4}\nsearch: {kind: group, size: 1}\nagent: {max_steps: 4, max_tokens: 48}\n"
	first := playJob(t, focus, job+"env: {kind: notes, split: heldout}\n")
	folded := playJob(t, focus, job+"env: {kind: notes, split: heldout}\ncontext: {kind: summarize, trigger: {kind: prompt_tokens, max: 150}}\n")
	trained := playJob(t, focus, job+"env: {kind: notes, split: train}\n")
	base := serveNamed(t, first.dir, folded.dir, trained.dir)

	visit(t, ctx, base+"compare/"+first.name+"/"+folded.name)
	require.Contains(t, textsOf(t, ctx, ".verdictline")[0], "On 4 tasks that both have")
	require.Empty(t, textsOf(t, ctx, "#unequal"))

	// The splits have the same ids, and by their definition no problem in common.
	visit(t, ctx, base+"compare/"+first.name+"/"+trained.name)
	require.Contains(t, textsOf(t, ctx, ".verdictline")[0], "no scored task in common")
	require.Contains(t, textsOf(t, ctx, "#unequal")[0], "4 tasks with the same id")
	click(t, ctx, "#unequal a")
	until(t, ctx, `document.querySelector("#unequal")?.textContent.includes("different tasks") && document.readyState == "complete"`)

	// This page also has the column key of the task.
	key := eval[string](t, ctx, `[...document.querySelectorAll("dt")].find((e) => e.textContent == "key").nextElementSibling.textContent`)
	require.Regexp(t, `^[A-Z][a-z]+\.[a-z]+=`, key)
}

func TestRewardsKeepTheirDigits(t *testing.T) {
	rewards := []string{"-2500.5", "0.0000125", "1234", "1236"}
	run := viewtest.Run{ID: "aaaaaaaaaa", Tasks: 4, Size: 1, Reward: func(task, _ int) float64 {
		reward, _ := strconv.ParseFloat(rewards[task], 64) // these are numbers
		return reward
	}}
	base, ctx := serve(t, made(t, run)), browser(t)
	for _, c := range []struct {
		page, link string
		want       []string
	}{
		{page: "aaaa/?show=rollouts&sort=reward", want: append([]string{"-7.625"}, rewards...)},
		{link: "a.open", want: []string{"-2500.5"}},
		{link: "#tree", want: []string{"-2500.5"}},
		{page: "aaaa/", want: []string{"-2500.500", "0.0000125", "1234.000", "1236.000", "−2500.5"}},
		{page: "compare/aaaa/aaaa", want: []string{"-7.625", "-2500.500", "0.0000125", "1234.000", "1236.000"}},
	} {
		if c.link == "" {
			visit(t, ctx, base+c.page)
		} else {
			visit(t, ctx, eval[string](t, ctx, `document.querySelector("`+c.link+`").href`))
		}
		page := strings.Join(textsOf(t, ctx, "main"), "")
		for _, want := range c.want {
			require.Contains(t, page, want, c)
		}
		require.NotRegexp(t, `\de[+-]\d\d\b`, page, c)
	}
}
