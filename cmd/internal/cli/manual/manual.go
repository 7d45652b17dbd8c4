// Package manual finds the pages of the manual by topic, and prepares them for a terminal.
//
// A topic is the path of a page without ".md". The guides also lose their folder: guides/tasks.md is
// the topic tasks, and reference/tasks.md is reference/tasks.
package manual

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"focus/internal/fault/suggest"
)

// Page is one Markdown file.
type Page struct {
	Topic string
	file  string
	text  string
}

// Manual has the pages in the order of their list: the concepts, the tutorial, the essentials, the guides, the
// reference, the rest.
type Manual []Page

// Read reads the pages of the folder docs.
func Read(folder fs.FS) (Manual, error) {
	var m Manual
	for _, pattern := range []string{"concepts.md", "tutorial.md", "essentials.md", "guides/*.md", "reference/*.md", "*.md"} {
		files, err := fs.Glob(folder, pattern)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			if slices.ContainsFunc(m, func(p Page) bool { return p.file == file }) {
				continue
			}
			text, err := fs.ReadFile(folder, file)
			if err != nil {
				return nil, err
			}
			m = append(m, Page{topicOf(file), file, string(text)})
		}
	}
	return m, nil
}

func topicOf(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, "guides/"), ".md")
}

// Find returns the page of a topic. It also takes the page's path in the repository, and a synonym of the topic.
func (m Manual) Find(topic string) (Page, bool) {
	topic = topicOf(strings.TrimPrefix(topic, "docs/"))
	if usual, isSynonym := synonyms[topic]; isSynonym {
		topic = usual
	}
	i := slices.IndexFunc(m, func(p Page) bool { return p.Topic == topic })
	if i < 0 {
		return Page{}, false
	}
	return m[i], true
}

// Near returns at most five topics for a word that is none: those with a similar name, then those with
// the word in a heading. If there are none, it returns those whose text has the word most often.
func (m Manual) Near(word string) []string {
	word = strings.ToLower(path.Base(word))
	var named, headed []string
	for _, p := range m {
		name := path.Base(p.Topic)
		if strings.HasPrefix(name, word) || suggest.Typo(word, []string{name}) != "" {
			named = append(named, p.Topic)
		} else if strings.Contains(strings.ToLower(strings.Join(p.headings(), "\n")), word) {
			headed = append(headed, p.Topic)
		}
	}
	near := slices.Concat(named, headed)
	if len(near) == 0 {
		count := func(p Page) int { return strings.Count(strings.ToLower(p.text), word) }
		pages := slices.DeleteFunc(slices.Clone(m), func(p Page) bool { return count(p) == 0 })
		slices.SortStableFunc(pages, func(a, b Page) int { return count(b) - count(a) })
		for _, p := range pages {
			near = append(near, p.Topic)
		}
	}
	return near[:min(5, len(near))]
}

// Title returns the first heading.
func (p Page) Title() string {
	if headings := p.headings(); len(headings) > 0 {
		return headings[0]
	}
	return ""
}

// HasHeading reports whether a section has this title.
func (p Page) HasHeading(title string) bool { return slices.Contains(p.headings(), title) }

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	heading   = regexp.MustCompile(`^#+ (.*)`)
)

// headings passes over code. It runs for each link to the page, and codeBlock would be too slow for that.
func (p Page) headings() (titles []string) {
	inCode := false
	for line := range strings.SplitSeq(p.text, "\n") {
		unindented := strings.TrimLeft(line, " ")
		if inCode {
			inCode = unindented != "```"
			continue
		}
		inCode = strings.HasPrefix(unindented, "```")
		if m := heading.FindStringSubmatch(line); m != nil {
			titles = append(titles, m[1])
		}
	}
	return titles
}
