package cli

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/manual"
	"focus/cmd/internal/job/kinds"
	"focus/docs"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

func TestHelp(t *testing.T) {
	for _, c := range []struct {
		name string
		args []string
		code int
		want []string
	}{
		{"list", []string{"help"}, ExitDone, []string{`\nRun:\n`, `\n  concepts +Concepts\n  tutorial +Tutorial\n  essentials +Essentials\n`, `\n  tasks +Tasks and rewards\n`, `\n  reference/keys +\w`}},
		{"concepts", []string{"help", "concepts"}, ExitDone, []string{`^# Concepts\n`, "`focus help tutorial`"}},
		{"guide", []string{"help", "folds"}, ExitDone, []string{`^# Folds`, "`focus help reference/folds`"}},
		{"reference", []string{"help", "reference/formats"}, ExitDone, []string{`^# Formats\n`}},
		{"reference without its folder", []string{"help", "formats"}, ExitDone, []string{`^# Formats\n`}},
		{"path of a page", []string{"help", "docs/guides/folds.md"}, ExitDone, []string{`^# Folds`}},
		{"pictures as image", []string{"help", "image"}, ExitDone, []string{`^# Images for multimodal`}},
		{"pictures as images", []string{"help", "images"}, ExitDone, []string{`^# Images for multimodal`, `container image \(.focus help sandbox`}},
		{"pictures as multimodal", []string{"help", "multimodal"}, ExitDone, []string{`^# Images for multimodal`}},
		{"command", []string{"help", "run"}, ExitDone, []string{`^Run generates`, `--resume`, `--help`}},
		{"subcommand", []string{"help", "new", "code"}, ExitDone, []string{`focus new code \[DIR\]`}},
		{"guide and command", []string{"help", "tasks"}, ExitDone, []string{`^# Tasks and rewards\n`, `\nUsage:\n  focus tasks`}},
		{"misspelt topic", []string{"help", "enviroments"}, ExitRefused, []string{`the nearest are: environments`}},
		{"misspelt synonym", []string{"help", "rewadrs"}, ExitRefused, []string{`the nearest are: .*rewards`}},
		{"misspelt command", []string{"help", "inspct"}, ExitRefused, []string{`the nearest are: inspect`}},
		{"word of a page", []string{"help", "llama-server"}, ExitRefused, []string{`the nearest are: .*models`}},
		{"nothing near", []string{"help", "zzzqqq"}, ExitRefused, []string{"\"zzzqqq\"; `focus help` lists them"}},
		{"groups", []string{"--help"}, ExitDone, []string{`(?s)\nRun:\n.*  run .*\nResults:\n.*  view .*\nChecks:\n.*  doctor .*\nDevelopment:\n.*  fake-server `}},
		{"fake server", []string{"fake-server", "--help"}, ExitDone, []string{`\nUsage:\n  focus fake-server \[flags\]\n\nFlags:\n`, `--window int +most .* \(default 32768\)`, `http_503`}},
		{"fake server by help", []string{"help", "fake-server"}, ExitDone, []string{`--addr string`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, out, errs := focus(t, c.args...)
			require.Equal(t, c.code, code, errs)
			if code != ExitDone {
				out = errs
			}
			for _, want := range c.want {
				assert.Regexp(t, want, out)
			}
		})
	}
}

// The table has each topic of a release whose page has another name today, and the words that users try first.
func TestEachTopicLeadsToItsSubject(t *testing.T) {
	for topic, heading := range map[string]string{
		"context":                "Which manager",
		"downloads":              "Downloads",
		"gpu":                    "Recipes for GPUs",
		"inference":              "Models and servers",
		"migration":              "Coming from other tools",
		"pictures":               "Images",
		"python":                 "Jobs",
		"results":                "The viewer",
		"rewards":                "Tasks and rewards",
		"search":                 "Built-in searches",
		"trainers":               "SkyRL and slime",
		"troubleshooting":        "Debugging",
		"reference/context":      "Bad folds",
		"reference/distillation": "Distillation",
		"reference/hacks":        "Reward hacks",
		"reference/inference":    "New weights",
		"reference/isolation":    "Isolation",
		"reference/jobs":         "A job in a file",
		"reference/limits":       "Limits",
		"reference/objects":      "Objects",
		"reference/rehearsal":    "Rehearsal",
		"reference/search":       "Estimators",
		"reference/task-sets":    "Public task sets",
		"reference/training":     "Packing",
		"rehearsal":              "Rehearsal",
		"folds":                  "Folds",
		"segments":               "Segments",
		"trees":                  "Trees",
		"trl":                    "TRL",
		"verl":                   "verl",
	} {
		code, out, errs := focus(t, "help", topic)
		assert.Equal(t, ExitDone, code, errs)
		assert.True(t, regexp.MustCompile(`(?m)^#+ `+heading).MatchString(out), "%s has no heading %q", topic, heading)
	}
}

func TestLinksInATerminal(t *testing.T) {
	for _, c := range []struct {
		name, markdown, want string
		width                int
	}{
		{"guide", "[the `b` guide](b.md)", "the `b` guide (`focus help b`)", 0},
		{"section", "[rules](../reference/b.md#the-key-x)", "rules (`focus help reference/b`, section \"The key `x`\")", 0},
		{"same page", "[above](#a)", `above (section "A")`, 0},
		{"repository", "[it](../../examples/x.py)", "it (examples/x.py in the repository)", 0},
		{"web", "[it](https://example.com/b.md)", "it (https://example.com/b.md)", 0},
		{"picture", "![a tree](../pictures/t.png)", "(image: a tree)", 0},
		{"code span", "`f[0](x)`", "`f[0](x)`", 0},
		{"code block", "```py\nf[0](x) + g[1](y)\n```", "```py\nf[0](x) + g[1](y)\n```", 8},
		{"long line", "one two three\n| one | two |", "one two \nthree\n| one | two |", 8},
		{"narrow table", "| a | b |\n|---|---|\n| 1 | 2 |", "| a | b |\n|---|---|\n| 1 | 2 |", 9},
		{"wide table", "| a | b | c |\n|---|---|---|\n| 1 | | x\\|y one two |", "- 1\n    c: x|y \n    one two", 12},
		{"first cell as above", "| a | b |\n|---|---|\n| first | x |\n| | y |", "- first\n    b: x\n- first\n    b: y", 12},
		{"wide table in a pipe", "| a | b |\n|---|---|\n| 1 | one two |", "| a | b |\n|---|---|\n| 1 | one two |", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			pages, err := manual.Read(fstest.MapFS{
				"guides/a.md":    {Data: []byte("# A\n" + c.markdown + "\n")},
				"guides/b.md":    {Data: []byte("# B\n")},
				"reference/b.md": {Data: []byte("# B in detail\n## The key `x`\n")},
			})
			require.NoError(t, err)
			require.Equal(t, "# A\n"+c.want+"\n", pages.Text(pages[0], c.width))
		})
	}
}

// notShipped matches tests, their data, and the builder of the site.
var notShipped = regexp.MustCompile(`_test\.go$|/(tests|testdata|e2e)/|^cmd/site/`)

// sources returns the texts of the shipped files that match a pattern.
func sources(t *testing.T, patterns ...string) map[string]string {
	t.Helper()
	root := os.DirFS(repository)
	texts := map[string]string{}
	for _, pattern := range patterns {
		names, err := doublestar.Glob(root, pattern)
		require.NoError(t, err)
		require.NotEmpty(t, names, pattern)
		for _, name := range names {
			if notShipped.MatchString(name) {
				continue
			}
			text, err := fs.ReadFile(root, name)
			require.NoError(t, err)
			texts[name] = string(text)
		}
	}
	return texts
}

const programFolders = "{agent,cmd,context,dataset,env,internal,parser,policy,rollout,search}"

func TestEachTopicThatIsNamedExists(t *testing.T) {
	slowtest.Mark(t)
	pages, err := manual.Read(docs.Pages())
	require.NoError(t, err)
	root := command(kinds.Builtin())
	// A topic stands in quotes, in brackets or at the end of a line. So "focus help lists" in a sentence is none.
	mention := regexp.MustCompile("(?m)(?:\\\\?\"([^\"\\\\]+)\\\\?\" in `)?focus help ([a-z][a-z/-]*)(?:[`\"\\\\)]| *[|#]|$)")
	pagePath := regexp.MustCompile(`\bdocs/[\w/-]+\.md`)
	found := 0
	for name, text := range sources(t, programFolders+"/**/*.{go,py,js,html,yaml}", "{docs,examples}/**/*.{md,py,sh,yaml}", "*.md") {
		for line := range strings.Lines(text) {
			if strings.Contains(line, "docs/") && path.Ext(name) != ".md" {
				for _, page := range pagePath.FindAllString(line, -1) {
					assert.FileExists(t, repository+"/"+page, name)
				}
			}
			if !strings.Contains(line, "focus help") {
				continue
			}
			for _, m := range mention.FindAllStringSubmatch(line, -1) {
				found++
				section, topic := m[1], m[2]
				page, isPage := pages.Find(topic)
				_, isReference := pages.Find("reference/" + topic)
				named, _, err := root.Find([]string{topic})
				_, isCode := notice.Find(topic)
				assert.True(t, isPage || isReference || isCode || err == nil && named != root, "%s names the topic %s", name, topic)
				assert.True(t, section == "" || page.HasHeading(section), "%s names the section %q of %s", name, section, topic)
			}
		}
	}
	require.Greater(t, found, 30)
}

// A user who has only the wheel cannot open such a path.
func TestNoMessageNamesAPageByItsPath(t *testing.T) {
	slowtest.Mark(t)
	pagePath := regexp.MustCompile(`\bdocs/[\w/-]+\.md`)
	for name, text := range sources(t, programFolders+"/**/*.{go,py,js,html}", "cmd/internal/cli/keys.json") {
		if !strings.Contains(text, "docs/") {
			continue
		}
		if path.Ext(name) != ".go" {
			assert.Empty(t, pagePath.FindAllString(text, -1), "%s: write `focus help TOPIC`", name)
			continue
		}
		var code scanner.Scanner
		code.Init(token.NewFileSet().AddFile(name, -1, len(text)), []byte(text), nil, 0) // it skips comments
		for kind, literal := nextToken(&code); kind != token.EOF; kind, literal = nextToken(&code) {
			assert.Empty(t, pagePath.FindAllString(literal, -1), "%s: write `focus help TOPIC`", name)
		}
	}
}

func nextToken(code *scanner.Scanner) (token.Token, string) {
	_, kind, literal := code.Scan()
	return kind, literal
}

func TestTheFlagForTheVersionPrintsWhatTheCommandDoes(t *testing.T) {
	_, want, _ := focus(t, "version")
	code, got, _ := focus(t, "--version")
	assert.Equal(t, ExitDone, code)
	assert.Equal(t, want, got)
}
