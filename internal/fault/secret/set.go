package secret

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"sync"

	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// Set has the secrets of the jobs of one command. It is safe for concurrent use.
type Set struct {
	mu sync.Mutex
	// forms has each secret as texts, JSON and URLs write it, the longest first. It is never changed in place.
	forms []string
}

type contextKey struct{}

// With adds secrets to the set of a context. If the context has none, the result has a new one.
func With(ctx context.Context, values ...string) context.Context {
	s := Of(ctx)
	s.add(values)
	return context.WithValue(ctx, contextKey{}, s)
}

// Of returns the set of a context, or an empty one.
func Of(ctx context.Context) *Set {
	if s, ok := ctx.Value(contextKey{}).(*Set); ok {
		return s
	}
	return &Set{}
}

// common matches values that are part of too many other texts to be searched for, such as EMPTY.
var common = lazyregexp.New(`^(.{0,5}|[a-z]{6,7}|[\d.]*|password)$`)

func (s *Set) add(values []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	forms := slices.Clone(s.forms)
	for _, v := range values {
		quoted, _ := json.Marshal(v) // a text can always be written
		forms = append(forms, v, string(quoted[1:len(quoted)-1]), url.QueryEscape(v), unescaped(v))
	}
	forms = slices.DeleteFunc(forms, common.MatchString)
	slices.SortFunc(forms, func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) })
	s.forms = slices.Compact(forms)
}

func (s *Set) all() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forms
}

func unescaped(v string) string {
	plain, _ := url.PathUnescape(v) // it is empty after an error
	return cmp.Or(plain, v)
}

// basicAuth returns the user and password of a URL as the header Authorization has them.
func basicAuth(userinfo string) string {
	return base64.StdEncoding.EncodeToString([]byte(unescaped(userinfo)))
}

// Hide masks the secrets of the set, and changes nothing else.
func (s *Set) Hide(text string) string {
	for _, form := range s.all() {
		text = strings.ReplaceAll(text, form, Mask)
	}
	return text
}

// HideInPatch is Hide for a unified diff. A diff puts a character before each line, and may show only some lines
// of a secret such as a private key. So each line of a secret is masked by itself.
func (s *Set) HideInPatch(patch string) string {
	var lines Set
	for _, form := range s.all() {
		if strings.Contains(form, "\n") {
			lines.add(strings.FieldsFunc(form, func(r rune) bool { return r == '\n' || r == '\r' }))
		}
	}
	return lines.Hide(s.Hide(patch))
}

// Scrub is Hide for the text of an error. It also masks what looks like a secret by where it stands.
func (s *Set) Scrub(text string) string {
	text, found := inText(s.Hide(text))
	var repeated Set
	repeated.add(found)
	return repeated.Hide(text)
}

// Failure returns a copy of a failure with its detail scrubbed. nil stays nil.
func (s *Set) Failure(f *rollout.Failure) *rollout.Failure {
	if f == nil {
		return nil
	}
	out := *f
	out.Detail = s.Scrub(f.Detail)
	return &out
}
