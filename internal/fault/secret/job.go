package secret

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// Found has the secrets of a job.
type Found struct {
	// Keys are the keys of the job whose values were masked, such as reward.args.api_key.
	Keys []string
	// Values are the secrets, with those in the environment variables that the job names.
	Values []string
}

// forModel matches the keys whose text the model reads, so that it is in the rows anyway.
var forModel = lazyregexp.New(`^(mix\[\d+\]\.)?(tasks\.(system|columns)|agent|context)$`)

// ofVariables matches a list of names. What follows API_KEY there is another name, and not its value.
var ofVariables = lazyregexp.New(`(^|\.)player\.variables$`)

// A word under a key that ofGame matches is masked only in the job. In the error of a tool, a mask
// would tell the model that its guess is right.
var (
	ofGame = lazyregexp.New(`(^|\.)env\.args\.secrets?(\[\d+\])?$`)
	word   = lazyregexp.New(`^(\pL\p{Ll}{0,14}|\p{Lu}{1,15})$`)
)

// Redact returns a job, given as JSON, with [Mask] in the place of each secret.
func Redact(job []byte) ([]byte, Found) {
	var root any
	var f Found
	dec := json.NewDecoder(bytes.NewReader(job))
	dec.UseNumber()
	if dec.Decode(&root) != nil {
		return job, f
	}
	root = f.redact("", "", root)
	if len(f.Keys) == 0 {
		return job, f
	}
	slices.Sort(f.Keys)
	out, _ := json.Marshal(root) // what was read from JSON can be written
	return out, f
}

// redact masks the secrets in v. name is what v is called: its key, or the flag before it.
func (f *Found) redact(path, name string, v any) any {
	if forModel.MatchString(path) {
		return v
	}
	switch v := v.(type) {
	case map[string]any:
		for key, item := range v {
			called := key
			// All values under a name such as api_keys are secrets, whatever their own keys are.
			if outer := snake(name); sureName.MatchString(outer) || slices.Contains([]string{"secrets", "credentials", "cookies"}, outer) {
				called = "password"
			}
			v[key] = f.redact(strings.TrimPrefix(path+"."+key, "."), called, item)
		}
	case []any:
		called := name
		for i, item := range v {
			v[i] = f.redact(fmt.Sprintf("%s[%d]", path, i), called, item)
			if !ofVariables.MatchString(path) {
				called = nameAfter(item, name)
			}
		}
	case json.Number:
		if sureName.MatchString(snake(name)) {
			return f.text(path, name, v.String())
		}
	case string:
		return f.text(path, name, v)
	}
	return v
}

// nameAfter returns what the next item of a list is called: by the flag or header before it, or else
// by the name of the list.
func nameAfter(item any, list string) string {
	text, _ := item.(string)
	if !strings.ContainsAny(text, "=: /") && (strings.HasPrefix(text, "-") || sureName.MatchString(snake(text))) {
		return text
	}
	return list
}

// text returns a value of the job with its secrets masked, and notes them.
func (f *Found) text(path, name, text string) string {
	if of, ok := strings.CutSuffix(name, "_env"); ok {
		// A variable can also have an address or a folder, which the model must be able to read.
		_, values := inText(os.Getenv(text))
		of = snake(of)
		if sureName.MatchString(of) || likelyName.MatchString(of) {
			values = append(values, os.Getenv(text))
		}
		f.Values = append(f.Values, values...)
	}
	masked, values := inText(text)
	if _, password, ok := strings.Cut(text, ":"); ok && (name == "-u" || name == "--user") {
		masked = Mask
		values = append(values, password)
	} else if isSecret(name, text) && !strings.HasPrefix(text, "--") {
		masked = Mask
		if !ofGame.MatchString(path) || !word.MatchString(text) {
			values = append(values, text)
		}
	}
	if masked != text {
		f.Keys = append(f.Keys, path)
		f.Values = append(f.Values, values...)
	}
	return masked
}

var random = lazyregexp.New(`[[:alnum:]]{20}`)

// OfEnviron returns the values of variables such as OPENAI_API_KEY, which users' code reads itself.
// The variables of focus are left out: it prints the key of the viewer on purpose.
func OfEnviron() (values []string) {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		// The password postgres, or RUN_KEY=exp-12, would be masked in texts that are not about it.
		unique := sureName.MatchString(snake(name)) && !column.MatchString(value) || random.MatchString(value)
		if unique && isSecret(name, value) && !strings.HasPrefix(name, "FOCUS_") {
			values = append(values, value)
		}
	}
	return values
}
