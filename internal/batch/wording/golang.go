package wording

import (
	"cmp"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"focus/agent"
	"focus/internal/text/lazyregexp"
)

const (
	quoted = `"(?:[^"\\\n]|\\.)*"`
	// foreign matches a word that is the user's or a server's, such as runs/top_p-0.9 or top_k=0.
	foreign = `[\w.]*[/=-][\w./=-]*`
)

var (
	ruleOfWarning = lazyregexp.New("`warnings: \\{([a-z-]+): (?:ignore|show)\\}`")
	namedParser   = lazyregexp.New("Set `parser: ([\\w.-]+)`")
	// keyOfPart matches the words of a part's error that can be its keys: the first of a line, and those with an
	// underscore. Other keys, such as `when`, are also words of the sentence.
	keyOfPart = lazyregexp.New(quoted + `|(?m:^(?:search: |credit: )?[a-z_]+)|\b[a-z]+(?:_[a-z]+)+\b`)
)

// dictionary has the Go for each text that pattern matches, apart from quotes, foreign words and the settings
// that have a name in them.
type dictionary struct {
	pattern *regexp.Regexp
	inGo    map[string]string
}

var goDictionary = sync.OnceValue(func() dictionary {
	inGo := maps.Clone(phrases)
	for key, field := range fieldsByKey(reflect.TypeFor[agent.Config](), "key") {
		inGo["agent."+key] = "Agent." + field
	}
	for _, key := range withoutField {
		inGo[key] = key + " in cmd.Job.Keys"
	}
	patterns := []string{quoted, foreign, ruleOfWarning.String(), namedParser.String()}
	for subject := range subjects {
		patterns = append(patterns, "(?m:^"+regexp.QuoteMeta(subject)+")")
	}
	// Of two phrases that begin alike, the first in the pattern wins.
	for _, phrase := range slices.SortedFunc(maps.Keys(inGo), func(a, b string) int { return len(b) - len(a) }) {
		patterns = append(patterns, boundary(phrase[0])+regexp.QuoteMeta(phrase)+boundary(phrase[len(phrase)-1]))
	}
	maps.Copy(inGo, subjects)
	return dictionary{regexp.MustCompile(strings.Join(patterns, "|")), inGo}
})

// boundary returns the pattern that keeps a phrase with this first or last byte from matching a part of a word.
func boundary(b byte) string {
	if 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' {
		return `\b`
	}
	return ""
}

func inGo(text string) string {
	d := goDictionary()
	return d.pattern.ReplaceAllStringFunc(text, func(match string) string {
		if strings.HasPrefix(match, `"`) {
			return match
		}
		named := ruleOfWarning.ReplaceAllString(match, `Job.IgnoreWarnings = []string{"$1"}`)
		named = namedParser.ReplaceAllString(named, `Make Agent.Parser with parser.Named("$1")`)
		return cmp.Or(d.inGo[match], named)
	})
}

// WithFieldsOf returns the errors of a search or an estimator with the names of its fields in place of its keys. parts
// has the values whose method Validate has written the text. A part can be nil.
func WithFieldsOf(text string, parts ...any) string {
	fields := map[string]string{}
	for _, part := range parts {
		if v := reflect.Indirect(reflect.ValueOf(part)); v.Kind() == reflect.Struct {
			maps.Copy(fields, fieldsByKey(v.Type(), "yaml"))
		}
	}
	return keyOfPart.ReplaceAllStringFunc(text, func(match string) string {
		at := strings.LastIndexByte(match, ' ') + 1
		return match[:at] + cmp.Or(fields[match[at:]], match[at:])
	})
}

// fieldsByKey returns the names of a struct's fields by the keys that a tag gives them.
func fieldsByKey(t reflect.Type, tag string) map[string]string {
	fields := map[string]string{}
	for field := range t.Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get(tag), ","); key != "" {
			fields[key] = field.Name
		}
	}
	return fields
}
