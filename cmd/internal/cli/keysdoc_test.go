package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// property is a part of a JSON schema.
type property struct {
	Description string              `json:"description"`
	Const       string              `json:"const"`
	Properties  map[string]property `json:"properties"`
	AnyOf       []property          `json:"anyOf"`
	Items       *property           `json:"items"`
	// Type is one name, or a list of them.
	Type any `json:"type"`
	// Examples is set only for a duration.
	Examples []string `json:"examples"`
	// Additional is false, or the schema of each value of a mapping with free names.
	Additional json.RawMessage `json:"additionalProperties"`
}

// named returns the schema of the value under each free name. It is empty if the names are fixed.
func (p property) named() (value property) {
	_ = json.Unmarshal(p.Additional, &value) // false is no schema
	return value
}

// undescribed lists the properties below p without a description.
func (p property) undescribed(at string, missing *[]string) {
	for key, sub := range p.Properties {
		if sub.Description == "" {
			*missing = append(*missing, at+key)
		}
		sub.undescribed(at+key+".", missing)
	}
	for _, kind := range p.AnyOf {
		kind.undescribed(at, missing)
	}
	if p.Items != nil {
		p.Items.undescribed(at, missing)
	}
}

// fields returns the keys below p, and what stands between the name of p and theirs.
func (p property) fields() (joint string, keys map[string]property) {
	switch {
	case p.AnyOf != nil:
		return "", nil // a section with kinds has lists of its own
	case p.Properties != nil:
		return ".", p.Properties
	case p.Items != nil:
		return "[].", p.Items.Properties
	default:
		return ".NAME.", p.named().Properties
	}
}

// kinds returns the kinds of a section, each without its key `kind`.
func (p property) kinds() map[string]property {
	kinds := map[string]property{}
	for _, k := range p.AnyOf {
		if name := k.Properties["kind"].Const; name != "" {
			k.Properties = maps.Clone(k.Properties)
			delete(k.Properties, "kind")
			kinds[name] = k
		}
	}
	return kinds
}

// typeName returns the forms of a value, in the words of Python.
func (p property) typeName() string {
	if p.AnyOf != nil {
		return "section"
	}
	if p.Examples != nil {
		return "duration"
	}
	names := map[any]string{"string": "str", "integer": "int", "number": "float", "boolean": "bool", "array": "list", "object": "dict"}
	forms, several := p.Type.([]any)
	if !several {
		return names[p.Type]
	}
	var all []string
	for _, form := range forms {
		all = append(all, names[form])
	}
	return strings.Join(all, " or ")
}

// goesOnWithDefault matches a sentence that belongs to the default before it.
var goesOnWithDefault = regexp.MustCompile(`^(Without|Otherwise|Neither|Under the default|With .context: segments., the default)\b`)

// meaningAndDefault takes the sentences about the default out of a description.
func (p property) meaningAndDefault() (meaning, byDefault string) {
	inDefault := false
	for sentence := range strings.SplitAfterSeq(p.Description, ". ") {
		value, isDefault := strings.CutPrefix(sentence, "Default")
		switch {
		case isDefault:
			byDefault, inDefault = strings.TrimLeft(strings.TrimPrefix(value, " (0)"), ": "), true
		case strings.HasPrefix(sentence, "Required"):
			byDefault = "r" + sentence[1:]
		case inDefault && goesOnWithDefault.MatchString(sentence):
			byDefault += sentence
		default:
			meaning, inDefault = meaning+sentence, false
		}
	}
	return strings.TrimSpace(meaning), strings.TrimSuffix(strings.TrimSpace(byDefault), ".")
}

const keysIntro = `# Job keys

This page lists every key of a job. The keys are the same in Python and in a [job file](../guides/jobs.md).
For example, ` + "`agent.max_tokens` is `agent={\"max_tokens\": 64}` in `play` and `Job`, and `agent: {max_tokens: 64}` in a file." + `

- A section such as ` + "`env` has *kinds*. Its key `kind` chooses one, and each kind has its own keys." + `
- A *duration* is a text with a unit, such as ` + "`250ms`, `30s`, `10m` or `1h`." + `
- Few jobs need a key or kind that is marked *Advanced*.
- [The glossary](glossary.md) explains the terms.

<!-- Made from the doc comments of the keys: .ci/generate -->

## The keys of an ordinary job
`

// ordinaryKeys open the page. Each has a row under its heading too, or is a whole section.
var ordinaryKeys = []struct{ key, heading string }{
	{"tasks.path", "tasks"},
	{"tasks.columns.prompt", "tasks"},
	{"tasks.columns.truth", "tasks"},
	{"tasks.system", "tasks"},
	{"tasks.count", "tasks"},
	{"tasks.epochs", "tasks"},
	{"tasks.shuffle", "tasks"},
	{"reward", "reward"},
	{"env", "env"},
	{"policy", "policy"},
	{"policy.url", "policy: `server`"},
	{"policy.tokenizer", "policy: `server`"},
	{"search.size", "search: `group`"},
	{"credit", "credit"},
	{"sampling.temperature", "sampling"},
	{"agent.max_tokens", "agent"},
	{"agent.max_steps", "agent"},
	{"run.concurrency", "run"},
	{"output.dir", "output"},
}

// keysOrder has the headings that come first among their neighbours. The others follow by name.
var keysOrder = []string{
	"tasks", "reward", "env", "policy", "parser", "sampling", "agent", "search", "credit", "context", "trigger",
	"player", "teacher", "value", "mix", "run", "python", "sandbox", "output",
	"reward: `python`", "env: `python`", "env: `terminal`", "env: `openenv`", "policy: `server`", "policy: `local`",
}

// advancedKeys has patterns of headings, and of keys as HEADING/KEY. A key below an advanced one needs no pattern.
var advancedKeys = []string{
	"policy: `server`/echo_*", "policy: `server`/backoff*", "policy: `server`/cache_salt", "policy: `local`/engine",
	"output/output.batch_*", "output/output.shard_mib",
	"env: `calculator`", "env: `countdown`", "env: `notes`", // the toy environments of the embedded model
	"search/branch_points", "search/gate", "search/order", "search/proposal", "value: `http`",
	// No gain over `group` was measured for these.
	"search: `arpo`", "search: `beam`", "search: `best-first`", "search: `puct`", "search: `rewind`", "search: `spo-tree`",
	"search: `tree-grpo`", "search: `treepo`", "search: `treerl`", "search: `value-refinement`", "search: `vineppo`",
}

// keysNotes follow the description of a section.
var keysNotes = map[string]string{
	"search":  "The advanced strategies make trees. [None of them has shown a gain](../measurements.md#experiments) over `group` in the small experiments so far.",
	"teacher": "Each kind but `self` also has the keys of [the policy](#policy) of that kind.",
}

// kindTexts replace what the registry says of a kind. An empty text hides the kind.
var kindTexts = map[string]string{
	// Each policy is registered as a teacher too, but a chat API or llama-server gives no logprobs of a prompt.
	"teacher: `openai`": "",
	"teacher: `server`": "one or more replicas of vLLM or SGLang",
}

// firstNames has the kind for which a name is the second one. Only that kind lists the keys.
var firstNames = map[string]string{"tinylm": "local", "vllm": "server"}

// kindNotes follow the kinds of a section.
var kindNotes = map[string]string{
	"search":  "[The tree strategies](trees.md#tree-strategies) compares the advanced kinds.",
	"credit":  "[The estimators](trees.md#estimators) has the formula of each kind.",
	"context": "The guide says [which manager to choose](../guides/folds.md#which-manager).",
}

// wholeSections are the keys that repeat a whole section, which is too long to list again.
var wholeSections = map[string]string{"mix[].agent": "agent", "mix[].tasks": "tasks"}

// dialectText begins the description of a parser, which goes on with only its name.
const dialectText = "replies of the dialect "

const advancedMark = "*Advanced.* "

func isAdvanced(name string) bool {
	return slices.ContainsFunc(advancedKeys, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // a bad pattern matches nothing, which a test reports
		return matches
	})
}

func mark(name string) string {
	if isAdvanced(name) {
		return advancedMark
	}
	return ""
}

// inOrder sorts names by keysOrder and puts the advanced ones last. full gives the form of a name in those lists.
func inOrder(names map[string]property, full func(string) string) []string {
	rank := func(name string) int {
		if isAdvanced(full(name)) {
			return len(keysOrder) + 1
		}
		if i := slices.Index(keysOrder, full(name)); i >= 0 {
			return i
		}
		return len(keysOrder)
	}
	return slices.SortedFunc(maps.Keys(names), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
}

func headingAnchor(heading string) string {
	return strings.NewReplacer(": ", "-", "`", "").Replace(heading)
}

func headingLink(heading string) string {
	return fmt.Sprintf("[%s](#%s)", heading, headingAnchor(heading))
}

func kindHeading(section, kind string) string { return fmt.Sprintf("%s: `%s`", section, kind) }

// keysDoc returns docs/reference/keys.md.
func keysDoc(job property) string {
	d := keysWriter{pending: map[string]property{}, listed: map[string]property{}}
	plain := map[string]property{}
	for name, p := range job.Properties {
		if _, keys := p.fields(); keys != nil || p.AnyOf != nil {
			d.pending[name] = p
		} else {
			plain[name] = p
		}
	}
	d.WriteString("\n## Keys outside a section\n")
	d.table(keyGroup{keys: plain})
	for len(d.pending) > 0 {
		name := inOrder(d.pending, func(name string) string { return name })[0]
		d.section(name, d.pending[name])
		d.done = append(d.done, name)
		delete(d.pending, name)
	}
	var first keysWriter
	first.WriteString(keysIntro + keysHeader)
	for _, k := range ordinaryKeys {
		section, own, _ := strings.Cut(k.key, ".")
		p := job.Properties[section]
		if k.heading != section {
			p = d.listed[k.heading+"/"+own]
		} else if own != "" {
			p = d.listed[k.heading+"/"+k.key]
		}
		meaning, byDefault := p.meaningAndDefault()
		first.row(fmt.Sprintf("[`%s`](#%s)", k.key, headingAnchor(k.heading)), p.typeName(), byDefault, meaning)
	}
	return first.String() + d.String()
}

// keyGroup has the keys that begin with prefix in the table under a heading.
type keyGroup struct {
	heading, prefix string
	keys            map[string]property
}

type keysWriter struct {
	strings.Builder
	// pending has the sections that are not written yet, and done names the others.
	pending map[string]property
	done    []string
	// listed has the keys that are written, as HEADING/KEY.
	listed map[string]property
}

func (d *keysWriter) section(name string, s property) {
	fmt.Fprintf(d, "\n## %s\n\n%s\n", name, strings.TrimSpace(s.Description+" "+keysNotes[name]))
	if joint, keys := s.fields(); keys != nil {
		d.table(keyGroup{name, name + joint, keys})
		return
	}
	kinds := s.kinds()
	names := inOrder(kinds, func(kind string) string { return kindHeading(name, kind) })
	shared := map[string]property{}
	if len(names) > 1 {
		shared = maps.Clone(kinds[names[0]].Properties)
	}
	for _, kind := range names {
		maps.DeleteFunc(shared, func(key string, p property) bool { return !reflect.DeepEqual(p, kinds[kind].Properties[key]) })
	}
	for _, kind := range names {
		_, isSecondName := firstNames[kind]
		maps.DeleteFunc(kinds[kind].Properties, func(key string, _ property) bool {
			// The section policy has the keys of a teacher's kinds.
			return name == "teacher" || isSecondName || shared[key].Description != ""
		})
	}
	d.kindTable(name, names, kinds)
	if len(shared) > 0 {
		d.WriteString("\nEvery kind has these keys:\n")
		d.table(keyGroup{heading: name, keys: shared})
	}
	for _, kind := range names {
		own := kinds[kind].Properties
		if len(own) == 0 {
			continue
		}
		heading := kindHeading(name, kind)
		fmt.Fprintf(d, "\n### %s\n", heading)
		if isAdvanced(heading) {
			fmt.Fprintf(d, "\n%s\n", strings.TrimSpace(advancedMark))
		}
		d.table(keyGroup{heading: heading, keys: own})
	}
}

func (d *keysWriter) kindTable(section string, names []string, kinds map[string]property) {
	d.WriteString("\n| kind | meaning |\n|---|---|\n")
	var dialects []string
	for _, kind := range names {
		heading := kindHeading(section, kind)
		text, replaced := kindTexts[heading]
		if !replaced {
			text = kinds[kind].Description
		}
		name := "`" + kind + "`"
		if len(kinds[kind].Properties) > 0 {
			name = fmt.Sprintf("[%s](#%s)", name, headingAnchor(heading))
		}
		switch {
		case text == dialectText+kind:
			dialects = append(dialects, name)
		case text != "":
			d.row(name, mark(heading)+text)
		}
	}
	if dialects != nil {
		d.row(strings.Join(dialects, ", "), "the parser for the replies of that dialect")
	}
	if note := kindNotes[section]; note != "" {
		fmt.Fprintf(d, "\n%s\n", note)
	}
}

const keysHeader = "\n| key | type | default | meaning |\n|---|---|---|---|\n"

func (d *keysWriter) table(g keyGroup) {
	d.WriteString(keysHeader)
	d.rows(g)
}

func (d *keysWriter) row(cells ...string) {
	for _, cell := range cells {
		fmt.Fprintf(d, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
	}
	d.WriteString("|\n")
}

// rows writes the keys of g at any depth.
func (d *keysWriter) rows(g keyGroup) {
	for _, key := range inOrder(g.keys, func(key string) string { return g.heading + "/" + g.prefix + key }) {
		p, name := g.keys[key], g.prefix+key
		d.listed[g.heading+"/"+name] = p
		meaning, byDefault := p.meaningAndDefault()
		if p.AnyOf != nil {
			meaning += fmt.Sprintf(" It has the kinds of %s.", headingLink(key))
			if _, known := d.pending[key]; !known && !slices.Contains(d.done, key) {
				d.pending[key] = p
			}
		}
		section, isWhole := wholeSections[name]
		if isWhole {
			meaning += fmt.Sprintf(" It has the keys of %s.", headingLink(section))
		}
		d.row("`"+name+"`", p.typeName(), byDefault, mark(g.heading+"/"+name)+meaning)
		if joint, keys := p.fields(); keys != nil && !isWhole {
			d.rows(keyGroup{g.heading, name + joint, keys})
		}
	}
}
