package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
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

const keysIntro = `# Job keys

This page lists every key of a [job file](jobs.md), with its default.
Few jobs need a key or kind that is marked *Advanced*. [The glossary](glossary.md) explains the terms.

The page is made from the comments in the source, with ` + "`go test ./cmd/internal/cli -run TestKeys -update`." + `

## The keys of an ordinary job

`

// ordinaryKeys open the page. Each is explained under its heading.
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
	{"policy.kind", "policy"},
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
	"reward: `python`", "env: `python`", "env: `terminal`", "env: `openenv`", "policy: `server`", "policy: `tinylm`",
}

// advancedKeys has patterns of headings, and of keys as HEADING/KEY. A key below an advanced one needs no pattern.
var advancedKeys = []string{
	"policy: `server`/echo_*", "policy: `server`/backoff*", "policy: `server`/cache_salt", "policy: `tinylm`/engine", "policy: `vllm`",
	"output/output.batch_*", "output/output.shard_mib",
	"env: `calculator`", "env: `countdown`", "env: `notes`", // the toy environments of the embedded model
	"search/branch_points", "search/gate", "search/order", "search/proposal", "value: `http`",
	// No gain over `group` was measured for these.
	"search: `arpo`", "search: `beam`", "search: `best-first`", "search: `puct`", "search: `rewind`", "search: `spo-tree`",
	"search: `tree-grpo`", "search: `treepo`", "search: `treerl`", "search: `value-refinement`", "search: `vineppo`",
}

// keysNotes follow the description of a section.
var keysNotes = map[string]string{
	"search":  "The advanced strategies make trees. [No tree has shown a gain](../measurements.md#experiments) over `group` in the small experiments so far.",
	"teacher": "Each kind but `self` also has the keys of [the policy](#policy) of that kind.",
}

// kindTexts replace what the registry says of a kind. An empty text hides the kind.
var kindTexts = map[string]string{
	"policy: `vllm`": "an older form of `server`, for one vLLM server. Write `server` in a new job",
	// Each policy is registered as a teacher too, but a chat API or llama-server gives no logprobs of a prompt.
	"teacher: `openai`": "",
	"teacher: `server`": "one or more replicas of vLLM or SGLang",
	"teacher: `vllm`":   "an older form of `server`",
}

// comparedKinds has, for a section, the kinds that another page compares. They share one item, which points there.
var comparedKinds = map[string]struct{ kinds, page string }{
	"search": {
		"arpo beam best-first puct spo-tree tree-grpo treepo treerl value-refinement vineppo",
		"[the tree strategies](search.md#tree-strategies)",
	},
	"credit": {
		"broadcast gae grpo mistake redistribute rloo shrunk subgroup td tree-grpo treerl",
		"[the formulas](search.md#estimators)",
	},
	"context": {
		"append_only context_tools keep_recent mask_observations prefix_summary python segments summarize workspace",
		"[which manager to choose](../guides/context.md#which-manager)",
	},
}

// A list points to an earlier one for this many equal keys, or for equal keys with this many words. Less is quicker to read again.
const (
	minRepeated      = 3
	minRepeatedWords = 15
)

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
	d := keysWriter{pending: map[string]property{}}
	d.WriteString(keysIntro)
	for _, k := range ordinaryKeys {
		fmt.Fprintf(&d, "- [`%s`](#%s)\n", k.key, headingAnchor(k.heading))
	}
	plain := map[string]property{}
	for name, p := range job.Properties {
		if _, keys := p.fields(); keys != nil || p.AnyOf != nil {
			d.pending[name] = p
		} else {
			plain[name] = p
		}
	}
	d.WriteString("\n## Keys outside a section\n")
	d.list(keyGroup{keys: plain})
	for len(d.pending) > 0 {
		name := inOrder(d.pending, func(name string) string { return name })[0]
		d.section(name, d.pending[name])
		d.done = append(d.done, name)
		delete(d.pending, name)
	}
	return d.String()
}

// keyGroup has the keys that begin with prefix in the list under a heading.
type keyGroup struct {
	heading, prefix string
	keys            map[string]property
}

type keysWriter struct {
	strings.Builder
	// pending has the sections that are not written yet, and done names the others.
	pending map[string]property
	done    []string
	// explained has the keys that have an item of their own, so that other lists can point to them.
	explained []keyGroup
}

func (d *keysWriter) section(name string, s property) {
	fmt.Fprintf(d, "\n## %s\n\n%s\n", name, strings.TrimSpace(s.Description+" "+keysNotes[name]))
	if joint, keys := s.fields(); keys != nil {
		d.list(keyGroup{name, name + joint, keys})
		return
	}
	kinds := s.kinds()
	names := inOrder(kinds, func(kind string) string { return kindHeading(name, kind) })
	shared := map[string]property{}
	if len(names) > 1 {
		shared = maps.Clone(kinds[names[0]].Properties)
	}
	d.kindList(name, names, kinds)
	for _, kind := range names {
		maps.DeleteFunc(shared, func(key string, p property) bool { return !reflect.DeepEqual(p, kinds[kind].Properties[key]) })
	}
	if len(shared) > 0 {
		d.WriteString("\nEvery kind has these keys:\n")
		d.list(keyGroup{heading: name, keys: shared})
	}
	if name == "teacher" {
		return // the section policy has the keys of its kinds
	}
	for _, kind := range names {
		own := kinds[kind].Properties
		maps.DeleteFunc(own, func(key string, _ property) bool { return shared[key].Description != "" })
		if len(own) == 0 {
			continue
		}
		heading := kindHeading(name, kind)
		fmt.Fprintf(d, "\n### %s\n", heading)
		if isAdvanced(heading) {
			fmt.Fprintf(d, "\n%s\n", strings.TrimSpace(advancedMark))
		}
		d.list(keyGroup{heading: heading, keys: own})
	}
}

func (d *keysWriter) kindList(section string, names []string, kinds map[string]property) {
	d.WriteString("\n`kind` is one of:\n\n")
	var dialects, compared []string
	for _, kind := range names {
		heading := kindHeading(section, kind)
		text, replaced := kindTexts[heading]
		if !replaced {
			text = kinds[kind].Description
		}
		switch {
		case text == dialectText+kind:
			dialects = append(dialects, kind)
		case slices.Contains(strings.Fields(comparedKinds[section].kinds), kind):
			compared = append(compared, kind)
		case text != "":
			d.item("`"+kind+"`", mark(heading)+text)
		}
	}
	if compared != nil {
		d.item(quotedKeys("", compared), mark(kindHeading(section, compared[0]))+"See "+comparedKinds[section].page+".")
	}
	if dialects != nil {
		d.item(quotedKeys("", dialects), "the parser for the replies of that dialect")
	}
}

func quotedKeys(prefix string, keys []string) string {
	return "`" + prefix + strings.Join(keys, "`, `"+prefix) + "`"
}

// list writes no table, because `focus help` cannot wrap the rows of one.
func (d *keysWriter) list(g keyGroup) {
	d.WriteString("\n")
	d.items(g)
}

func (d *keysWriter) item(keys, meaning string) {
	fmt.Fprintf(d, "- %s: %s\n", keys, meaning)
}

// items writes the keys of g at any depth. Keys that another list explains share one item, which points there.
func (d *keysWriter) items(g keyGroup) {
	other, same := d.mostAlike(g)
	if g.prefix != "" && len(same) == len(g.keys) && len(same) == len(other.keys) && other.prefix != "" {
		d.item("`"+g.prefix+"*`", fmt.Sprintf("The same keys as `%s*` in %s.", other.prefix, headingLink(other.heading)))
		return
	}
	g.keys = maps.Clone(g.keys)
	type pointer struct{ keys, heading string }
	var pointers []pointer
	for g.worthPointer(same) {
		pointers = append(pointers, pointer{quotedKeys(g.prefix, same), other.heading})
		maps.DeleteFunc(g.keys, func(key string, _ property) bool { return slices.Contains(same, key) })
		other, same = d.mostAlike(g)
	}
	for _, key := range inOrder(g.keys, func(key string) string { return g.heading + "/" + g.prefix + key }) {
		p, name := g.keys[key], g.prefix+key
		text := mark(g.heading+"/"+name) + p.Description
		if p.AnyOf != nil {
			text += fmt.Sprintf(" See %s.", headingLink(key))
			if _, known := d.pending[key]; !known && !slices.Contains(d.done, key) {
				d.pending[key] = p
			}
		}
		d.item("`"+name+"`", text)
		if joint, keys := p.fields(); keys != nil {
			d.items(keyGroup{g.heading, name + joint, keys})
		}
	}
	for _, p := range pointers {
		d.item(p.keys, fmt.Sprintf("The same as in %s.", headingLink(p.heading)))
	}
	d.explained = append(d.explained, g)
}

// worthPointer reports whether these keys of g are too many or too long to explain again.
func (g keyGroup) worthPointer(keys []string) bool {
	words := 0
	for _, key := range keys {
		words += len(strings.Fields(g.keys[key].Description))
	}
	return len(keys) >= minRepeated || words >= minRepeatedWords
}

// mostAlike returns the group under another heading that explains most keys of g, and the names of those keys.
func (d *keysWriter) mostAlike(g keyGroup) (best keyGroup, same []string) {
	for _, other := range d.explained {
		equal := slices.DeleteFunc(slices.Sorted(maps.Keys(g.keys)), func(key string) bool { return !reflect.DeepEqual(g.keys[key], other.keys[key]) })
		if other.heading != g.heading && len(equal) > len(same) {
			best, same = other, equal
		}
	}
	return best, same
}
