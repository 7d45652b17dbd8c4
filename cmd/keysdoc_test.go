package cmd

import (
	"encoding/json"
	"fmt"
	"maps"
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

func keysDoc(job property) string {
	d := keysWriter{sections: map[string]property{}}
	d.WriteString("# Every key of a job file\n\n[jobs.md](jobs.md) explains how to use them. This page is made from the comments in the source with `go test ./cmd -run TestKeys -update`.\n")
	top := map[string]string{}
	d.rows("", job, top)
	d.table(top)
	for len(d.sections) > 0 {
		name := slices.Min(slices.Collect(maps.Keys(d.sections)))
		s := d.sections[name]
		delete(d.sections, name)
		d.section(name, s)
	}
	return d.String()
}

// keysWriter writes the tables. sections holds the sections with a kind that are not written
// yet.
type keysWriter struct {
	strings.Builder
	sections map[string]property
}

// rows adds the properties of p, at any depth, to into.
func (d *keysWriter) rows(prefix string, p property, into map[string]string) {
	for key, sub := range p.Properties {
		name := prefix + key
		switch {
		case sub.Const != "":
		case sub.AnyOf != nil:
			if prefix != "mix[]." { // the job has the same sections
				d.sections[key] = sub
			}
			into[name] = sub.Description + fmt.Sprintf(" See [%s](#%s).", key, key)
		case sub.Properties != nil:
			into[name] = sub.Description
			d.rows(name+".", sub, into)
		case sub.Items != nil && sub.Items.Properties != nil:
			into[name] = sub.Description
			d.rows(name+"[].", *sub.Items, into)
		default:
			into[name] = sub.Description
			d.rows(name+".NAME.", sub.named(), into)
		}
	}
}

func (d *keysWriter) table(rows map[string]string) {
	d.WriteString("\n| key | meaning |\n|---|---|\n")
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(d, "| `%s` | %s |\n", key, strings.ReplaceAll(rows[key], "|", "\\|"))
	}
}

// section writes the keys that all kinds of a section have, and then those of each kind.
func (d *keysWriter) section(name string, s property) {
	fmt.Fprintf(d, "\n## %s\n\n%s\n", name, s.Description)
	kinds, keys := map[string]property{}, map[string]map[string]string{}
	for _, k := range s.AnyOf {
		if kind := k.Properties["kind"].Const; kind != "" {
			kinds[kind], keys[kind] = k, map[string]string{}
			d.rows("", k, keys[kind])
		}
	}
	names := slices.Sorted(maps.Keys(kinds))
	shared := maps.Clone(keys[names[0]])
	for _, own := range keys {
		maps.DeleteFunc(shared, func(key, text string) bool { return own[key] != text })
	}
	if len(names) > 1 && len(shared) > 0 {
		d.WriteString("\nEvery kind has these keys:\n")
		d.table(shared)
		for _, own := range keys {
			maps.DeleteFunc(own, func(key, _ string) bool { return shared[key] != "" })
		}
	}
	d.WriteString("\n")
	for _, kind := range names {
		fmt.Fprintf(d, "- `%s`: %s\n", kind, kinds[kind].Description)
	}
	for _, kind := range names {
		if len(keys[kind]) > 0 && name != "teacher" { // the section policy has them
			fmt.Fprintf(d, "\n### %s: `%s`\n", name, kind)
			d.table(keys[kind])
		}
	}
}
