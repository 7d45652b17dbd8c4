package locate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/text/lazyregexp"
)

var (
	dataFile = lazyregexp.New(`(?i)\.(parquet|pq|arrows?|feather|jsonl?|ndjson|csv|tsv)(\.gz|\.zst)?$`)
	// hidden matches the hidden files and the metadata files that tools leave beside the data.
	hidden = lazyregexp.New(`(^|/)([._]|(dataset_infos?|dataset_dict|state|config)\.json$)`)
	// splitName matches the names that Hugging Face datasets takes for a split.
	splitName = lazyregexp.New(`(?i)(?:^|[-._ /=\d])(?:(train|training)|(validation|valid|val|dev)|(test|testing|eval|evaluation))[-._ /\d]`)
	// shardOfSplit matches the files that push_to_hub writes, whose split can have any name.
	shardOfSplit = lazyregexp.New(`(?:^|/)(\w+)-\d{5}-of-\d{5}[^/]*$`)
)

// choose returns the files of the subset and split among all files of a data set.
func (q Query) choose(names []string, c card) ([]string, error) {
	names = filter(names, func(name string) bool { return dataFile.MatchString(name) && !hidden.MatchString(name) })
	slices.Sort(names)
	switch {
	case len(names) == 0:
		return nil, errors.New("it is no dataset, because it has no state.json and no data files: " + rowfile.Accepted)
	case len(c.Configs) > 0:
		return q.byCard(names, c)
	case q.Subset == "":
		return q.bySplitName(names)
	}
	inside := matching(names, "**/"+q.Subset+"/**")
	if len(inside) == 0 && q.Subset == "default" {
		inside = names
	}
	if len(inside) == 0 {
		return nil, errChoose("subset", q.Subset, keys(groups(names, subsetOf)))
	}
	return q.bySplitName(inside)
}

// bySplitName returns the files whose names say that they belong to the split.
func (q Query) bySplitName(names []string) ([]string, error) {
	splits := groups(names, splitOf)
	unnamed := splits[""]
	delete(splits, "")
	if len(splits) == 0 {
		// No name has a split, as in part-0.parquet and part-1.parquet, so all files are for training.
		splits["train"] = unnamed
		unnamed = nil
	}
	if q.Split != "" && splits[q.Split] == nil {
		// A split can have a name that splitOf does not know, such as "hard" for hard.jsonl.
		if own := matching(names, "**/"+q.Split+"{.*,-*,/**}"); len(own) > 0 {
			splits[q.Split] = own
			unnamed = nil
		}
	}
	files, err := q.split(splits)
	if err != nil {
		return nil, err
	}
	// a/train.csv and b/train.csv are two subsets, which can be different kinds of tasks.
	if subsets := groups(files, subsetOf); len(subsets) > 1 {
		return nil, errChoose("subset", "", keys(subsets))
	}
	if formats := keys(groups(files, dataFile.FindString)); len(formats) > 1 {
		return nil, fmt.Errorf("it has files of the kinds %s, which may have the same rows: choose with a pattern such as *%s in tasks.path", strings.Join(formats, ", "), formats[0])
	}
	if len(unnamed) > 0 {
		q.Note(fmt.Sprintf("files whose names have no split are left out, such as %s; a pattern in tasks.path reads them", unnamed[0]))
	}
	if before, after := gap(files); before != "" {
		q.Note(fmt.Sprintf("a file may be missing between %s and %s; if not, name the files with a pattern in tasks.path", before, after))
	}
	return files, checkShards(files, everyShard)
}

// split returns the files or patterns of the wanted split. By default that is train, or else the only split.
func (q Query) split(splits map[string][]string) ([]string, error) {
	if found := splits[cmp.Or(q.Split, "train")]; found != nil {
		return found, nil
	}
	if all := keys(splits); q.Split == "" && len(all) == 1 {
		q.Note(fmt.Sprintf("the split %s is read, because there is no other; tasks.split: %[1]s confirms this", all[0]))
		return splits[all[0]], nil
	}
	return nil, errChoose("split", q.Split, keys(splits))
}

// splitOf returns the split that the path of a file names, or an empty text.
func splitOf(name string) string {
	if m := shardOfSplit.FindStringSubmatch(name); m != nil && !slices.Contains([]string{"data", "part", "shard"}, m[1]) {
		return m[1]
	}
	// The part that is nearest to the file decides: eval/train.csv is of the split train.
	for _, part := range slices.Backward(strings.SplitAfter(name, "/")) {
		m := splitName.FindStringSubmatch(part)
		if m == nil {
			continue
		}
		for i, split := range []string{"train", "validation", "test"} {
			if m[i+1] != "" {
				return split
			}
		}
	}
	return ""
}

// subsetOf returns the folder of a file, without a last part that names a split.
func subsetOf(name string) string {
	dir := path.Dir(name)
	if slices.Contains([]string{"train", "validation", "test"}, path.Base(dir)) {
		return path.Dir(dir)
	}
	return dir
}

func errChoose(what, wanted string, all []string) error {
	if wanted != "" {
		return fmt.Errorf("tasks.%s: there is no %[1]s %q, only %s", what, wanted, strings.Join(all, ", "))
	}
	return fmt.Errorf("it has the %ss %s: choose one with tasks.%[1]s, or name files with a pattern in tasks.path", what, strings.Join(all, ", "))
}

func groups(names []string, key func(string) string) map[string][]string {
	out := map[string][]string{}
	for _, name := range names {
		out[key(name)] = append(out[key(name)], name)
	}
	return out
}

func keys(m map[string][]string) []string { return slices.Sorted(maps.Keys(m)) }
