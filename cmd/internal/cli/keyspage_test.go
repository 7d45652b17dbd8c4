package cli

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// keysPage is docs/reference/keys.md as a reader sees it: for each heading, the meaning of each key or kind.
type keysPage map[string]map[string]string

var (
	keysHeading = regexp.MustCompile(`^#+ (.*)`)
	keysRow     = regexp.MustCompile("^- `(.*?)`: (.*)$")
	keysPointer = regexp.MustCompile("^(?:The same keys as `(.*)\\*`|The same as) in \\[(.*)\\]\\(#")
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

// meaning looks a key up under a heading, and follows the rows that point to other lists.
func (p keysPage) meaning(heading, key string) string {
	// The row is that of the key, or else of the nearest key above it, such as `limits` for `limits.grace`.
	for end := len(key); end > 0; end = strings.LastIndex(key[:end], ".") {
		above, below := key[:end], key[end:]
		if m := keysPointer.FindStringSubmatch(p[heading][above+".*"]); m != nil && below != "" {
			return p.meaning(m[2], m[1]+below[1:])
		}
		text := p[heading][above]
		if m := keysPointer.FindStringSubmatch(text); m != nil {
			name := key[strings.LastIndex(above, ".")+1:]
			return cmp.Or(p.meaning(m[2], key), p.meaning(m[2], name), p.meaning(m[2], m[2]+"."+name))
		}
		if text != "" && below == "" {
			return text
		}
	}
	return ""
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
		explains := func(heading string) bool { return strings.Contains(page.meaning(heading, key), p.Description) }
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

func TestKeysPageRepeatsNoList(t *testing.T) {
	page, _ := readKeysPage(t)
	headings := slices.Sorted(maps.Keys(page))
	for i, a := range headings {
		for _, b := range headings[:i] {
			theirs := slices.Collect(maps.Values(page[b]))
			var repeated []string
			for key, text := range page[a] {
				if !keysPointer.MatchString(text) && slices.Contains(theirs, text) {
					repeated = append(repeated, key)
				}
			}
			assert.Less(t, len(repeated), minRepeated, "%s repeats %v of %s", a, repeated, b)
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
		isSection := section == k.heading && (own == "" || own == "kind") && page[section] != nil
		assert.True(t, isSection || page.meaning(k.heading, k.key)+page.meaning(k.heading, own) != "", k.key)
	}
}
