package locate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"focus/internal/text/lazyregexp"
	"focus/internal/text/yamltext"
)

const cardFile = "README.md"

// card is the YAML at the top of a data set's README. It says which files belong to each subset
// and split.
type card struct{ Configs []subset }

type subset struct {
	Name    string `yaml:"config_name"`
	Default bool
	Dir     string `yaml:"data_dir"`
	// Files is a pattern, or a list of patterns, or a list of splits with their patterns.
	Files any `yaml:"data_files"`
}

var frontMatter = lazyregexp.New(`(?s)^\s*---\r?\n(.*?)\n---`)

// readCard reads the YAML at the top of a data set's README. It returns an empty card if the file or the YAML is
// missing.
func readCard(file string) (c card, err error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	if m := frontMatter.FindSubmatch(text); m != nil {
		if err := yamltext.Unmarshal(m[1], &c); err != nil {
			return c, fmt.Errorf("read the subsets in %s: %w; tasks.path can name the files instead", cardFile, err)
		}
	}
	return c, nil
}

// subset returns the subset with a name, or the default one for an empty name.
func (c card) subset(name string) (subset, error) {
	var names []string
	for _, s := range c.Configs {
		isDefault := s.Default || s.Name == "default" || len(c.Configs) == 1
		if s.Name == name || name == "" && isDefault {
			return s, nil
		}
		names = append(names, s.Name)
	}
	return subset{}, errChoose("subset", name, names)
}

// addPatterns adds the patterns in a value of data_files to their splits.
func (s subset) addPatterns(to map[string][]string, split string, files any) {
	switch files := files.(type) {
	case string:
		to[split] = append(to[split], path.Join(s.Dir, files))
	case []any:
		for _, one := range files {
			s.addPatterns(to, split, one)
		}
	case map[string]any:
		s.addPatterns(to, fmt.Sprint(files["split"]), files["path"])
	}
}

// byCard returns the files that the data set's README lists for the wanted subset and split.
func (q Query) byCard(names []string, c card) ([]string, error) {
	s, err := c.subset(q.Subset)
	if err != nil {
		return nil, err
	}
	if s.Files == nil {
		return q.bySplitName(matching(names, path.Join(s.Dir, "**")))
	}
	splits := map[string][]string{}
	s.addPatterns(splits, "train", s.Files)
	patterns, err := q.split(splits)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, pattern := range patterns {
		found := matching(names, pattern)
		if len(found) == 0 {
			return nil, fmt.Errorf("%s lists %s, and there is no such data file", cardFile, pattern)
		}
		if err := checkMatches(pattern, found); err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	return files, nil
}
