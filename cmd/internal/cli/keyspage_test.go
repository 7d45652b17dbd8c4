package cli

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// keysPage is docs/reference/keys.md as a reader sees it: for each heading, the other cells of each key or kind.
type keysPage map[string]map[string]string

var (
	keysHeading = regexp.MustCompile(`^#+ (.*)`)
	keysRow     = regexp.MustCompile("^\\| \\[?`(.*?)`(?:\\]\\(#[^)]*\\))? \\| (.*) \\|$")
	keysWord    = regexp.MustCompile(`\w+`)
)

func readKeysPage(t *testing.T) (keysPage, property) {
	t.Helper()
	var job property
	require.NoError(t, json.Unmarshal([]byte(checkedIn(t, "examples/job.schema.json")), &job))
	page := keysPage{}
	var rows map[string]string
	for line := range strings.SplitSeq(checkedIn(t, "docs/reference/keys.md"), "\n") {
		if m := keysHeading.FindStringSubmatch(line); m != nil {
			require.NotContains(t, page, m[1], "a heading is repeated")
			rows = map[string]string{}
			page[m[1]] = rows
		}
		if m := keysRow.FindStringSubmatch(line); m != nil {
			for key := range strings.SplitSeq(m[1], "`, `") {
				rows[key] = m[2]
			}
		}
	}
	return page, job
}

// cells looks a key up under a heading. The keys of a whole section, such as mix[].tasks, are in that section.
func (p keysPage) cells(heading, key string) string {
	for name, section := range wholeSections {
		if below, ok := strings.CutPrefix(key, name+"."); ok {
			return p[section][section+"."+below]
		}
	}
	return p[heading][key]
}

// hasWords reports whether the cells of a row have all words of a description. Its default is in another cell.
func hasWords(cells, description string) bool {
	has := append(keysWord.FindAllString(strings.ToLower(cells), -1), "default")
	wanted := keysWord.FindAllString(strings.ToLower(strings.ReplaceAll(description, "Default (0)", "")), -1)
	return cells != "" && !slices.ContainsFunc(wanted, func(word string) bool { return !slices.Contains(has, word) })
}

// everyKey calls visit for each key below p, with the headings under which a reader looks for it.
func everyKey(headings []string, prefix string, p property, visit func(headings []string, key string, p property)) {
	joint, keys := p.fields()
	if prefix == "" {
		joint = ""
	}
	for key, sub := range keys {
		visit(headings, prefix+joint+key, sub)
		everyKey(headings, prefix+joint+key, sub, visit)
		if key == "trigger" {
			everyKeyOfKinds(key, sub, visit)
		}
	}
}

func everyKeyOfKinds(section string, p property, visit func([]string, string, property)) {
	for kind, k := range p.kinds() {
		kind = cmp.Or(firstNames[kind], kind)
		headings := []string{section, kindHeading(section, kind)}
		if section == "teacher" {
			headings = append(headings, kindHeading("policy", kind))
		}
		everyKey(headings, "", k, visit)
	}
}

func TestKeysPageExplainsEveryKey(t *testing.T) {
	page, job := readKeysPage(t)
	found := 0
	visit := func(headings []string, key string, p property) {
		found++
		explains := func(heading string) bool { return hasWords(page.cells(heading, key), p.Description) }
		assert.True(t, slices.ContainsFunc(headings, explains), "%s is not explained under %q", key, headings)
	}
	for name, section := range job.Properties {
		if _, isSection := page[name]; !isSection {
			visit([]string{"Keys outside a section"}, name, section)
		}
		everyKey([]string{name}, name, section, visit)
		everyKeyOfKinds(name, section, visit)
		for kind := range section.kinds() {
			_, listed := page[name][kind]
			cannotTeach := name == "teacher" && kind == "openai"
			assert.Equal(t, !cannotTeach, listed, "%s: %s", name, kind)
		}
	}
	assert.Greater(t, found, 500)
}

func TestKeysPageHasTheDefaultInItsOwnCell(t *testing.T) {
	for _, c := range []struct{ description, meaning, byDefault string }{
		{"A limit. Default 0.5.", "A limit.", "0.5"},
		{"A limit. Default 8. A negative number means never.", "A limit. A negative number means never.", "8"},
		{"A column. Default: answer. Without it, the last message.", "A column.", "answer. Without it, the last message"},
		{"A pattern. Without a group, it is found. Required.", "A pattern. Without a group, it is found.", "required"},
		{"Passed to the class.", "Passed to the class.", ""},
	} {
		meaning, byDefault := property{Description: c.description}.meaningAndDefault()
		assert.Equal(t, []string{c.meaning, c.byDefault}, []string{meaning, byDefault}, c.description)
	}
	page, _ := readKeysPage(t)
	for heading, rows := range page {
		for key, cells := range rows {
			assert.NotContains(t, cells, "Default", "%s/%s", heading, key)
		}
	}
}

// The lists of the generator are written by hand, so a key that is renamed must not stay in them.
func TestKeysPageNamesOnlyKeysThatExist(t *testing.T) {
	page, _ := readKeysPage(t)
	var names []string
	for heading, rows := range page {
		names = append(names, heading)
		for key := range rows {
			names = append(names, heading+"/"+key)
		}
	}
	for _, pattern := range slices.Concat(advancedKeys, keysOrder) {
		matches := func(name string) bool {
			ok, err := path.Match(pattern, name)
			return ok && err == nil
		}
		assert.True(t, slices.ContainsFunc(names, matches), pattern)
	}
	for _, k := range ordinaryKeys {
		section, own, _ := strings.Cut(k.key, ".")
		isSection := section == k.heading && own == "" && page[section] != nil
		assert.True(t, isSection || page.cells(k.heading, k.key)+page.cells(k.heading, own) != "", k.key)
	}
}
