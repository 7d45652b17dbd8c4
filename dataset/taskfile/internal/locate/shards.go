package locate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"focus/internal/text/lazyregexp"
)

var (
	// shardName matches train-00001-of-00003.parquet, also with a hash before the extension.
	shardName = lazyregexp.New(`^(.*?)(\d{1,6})([-_]of[-_](\d{1,6}))([^/]*)$`)
	// partName matches part-1.parquet and 0001.parquet, whose names do not say how many parts there are.
	partName = lazyregexp.New(`(?:^|/)(?:(?:part|data|shard|train)[-_.])?(\d{1,6})[-.][^/]*$`)
)

func everyShard(string) bool { return true }

// checkShards returns an error if names such as train-00001-of-00003 show that a wanted shard is missing.
func checkShards(files []string, wanted func(string) bool) error {
	series := groups(filter(files, shardName.MatchString), func(name string) string { return shardName.ReplaceAllString(name, "$1$3") })
	for _, key := range keys(series) {
		have := map[int]bool{}
		var m []string
		for _, name := range series[key] {
			m = shardName.FindStringSubmatch(name)
			have[number(m[2])] = true
		}
		first := 0
		total := number(m[4])
		// Some programs count from 1: x-1-of-2.csv and x-2-of-2.csv.
		if have[total] && !have[0] {
			first = 1
		}
		for i := first; i < first+total; i++ {
			name := fmt.Sprintf("%s%0*d%s%s", m[1], len(m[2]), i, m[3], m[5])
			if !have[i] && wanted(name) {
				return fmt.Errorf("the shard %s is missing: get it, or list the files that you want in tasks.path", name)
			}
		}
	}
	return nil
}

// gap returns two numbered files between which a number is missing, or empty texts.
func gap(files []string) (before, after string) {
	parts := map[int]string{}
	for _, name := range files {
		if m := partName.FindStringSubmatch(name); m != nil {
			parts[number(m[1])] = name
		}
	}
	numbers := slices.Sorted(maps.Keys(parts))
	for i := 1; i < len(numbers); i++ {
		if numbers[i] > numbers[i-1]+1 {
			return parts[numbers[i-1]], parts[numbers[i]]
		}
	}
	return "", ""
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // the patterns match only a few digits
	return n
}
