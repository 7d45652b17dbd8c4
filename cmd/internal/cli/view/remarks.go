package view

import (
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
)

// lineBytes is the longest value that stands in a line with others.
const lineBytes = 100

// fitsInLine reports whether a value can be read between others.
func fitsInLine(text string) bool { return len(text) <= lineBytes && !strings.Contains(text, "\n") }

// remarks is what a reward has returned besides its value.
type remarks struct {
	// Short stands beside the value, as "key: value, key: value".
	Short string
	// Long has the texts that get a box of their own.
	Long []remark
}

type remark struct{ Name, Text string }

// judgementKey has the reasoning of the built-in judge.
const judgementKey = "judgement"

func remarksOf(r dataset.RewardInfo) (out remarks) {
	var short []string
	for key, v := range gjson.ParseBytes(r.Extra).ForEach {
		text := textOfValue(v)
		if key.Str == judgementKey || !fitsInLine(text) {
			out.Long = append(out.Long, remark{key.String(), visible(text)})
			continue
		}
		short = append(short, strings.TrimPrefix(key.String()+": "+text, ": "))
	}
	out.Short = strings.Join(short, ", ")
	return out
}
