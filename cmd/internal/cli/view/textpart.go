package view

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
)

// textPart sends the next part of a text that is too long for its page. The query has the text as `of`:
//
//	m2.5        the content of message 5 in row 2; m2.5.r is its reasoning
//	m2.5.b1     the second block of that content
//	m2.5.p1     the second part of that content, if it has pictures
//	m2.5.f1     the second field of that content, if it is JSON
//	m2.5.c0.1   the second argument of its first call
//	s2.10-90    the tokens from 10 to 90 of row 2
func (s *Server) textPart(w http.ResponseWriter, a *asked, id string) {
	form := a.URL.Query()
	at, err := a.rolloutAt(id)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	rows, err := at.rows()
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	text, ok := textOf(rows, form.Get("of"), a.tok)
	from, err := strconv.Atoi(form.Get("from"))
	if !ok || err != nil || from < 0 || from > len(text) {
		s.refuse(w, a.Request, http.StatusNotFound, fmt.Errorf("there is no text %s from %s", form.Get("of"), form.Get("from")))
		return
	}
	from = runeStart(text, from)
	p := passage{Source: "?of=" + form.Get("of")}
	to := len(text)
	if to-from > moreBytes+tailBytes {
		to = runeStart(text, from+moreBytes)
		p.Next, p.More = to, (len(text)-tailBytes-to+1023)/1024
	} else {
		to = max(from, runeStart(text, len(text)-tailBytes))
	}
	p.Head = visible(text[from:to])
	s.render(w, "part", p)
}

// textOf returns a text of a rollout by its address.
func textOf(rows []*dataset.Sample, of string, tok Tokenizer) (string, bool) {
	if of == "" {
		return "", false
	}
	row, rest, _ := strings.Cut(of[1:], ".")
	n, err := strconv.Atoi(row)
	if err != nil || n < 0 || n >= len(rows) {
		return "", false
	}
	s := withFoldMessages(rows[n], rows)
	if of[0] == 's' && tok != nil {
		first, last, _ := strings.Cut(rest, "-")
		from, err := strconv.Atoi(first)
		to, err2 := strconv.Atoi(last)
		if err != nil || err2 != nil || from < 0 || from > to || to > s.Len() {
			return "", false
		}
		return strings.TrimSpace(decode(tok, s.TokenIDs[from:to])), true
	}
	at, part, _ := strings.Cut(rest, ".")
	m := gjson.GetBytes(s.Messages, at)
	if of[0] != 'm' || !m.IsObject() {
		return "", false
	}
	if part == "r" {
		return m.Get("reasoning_content").String(), true
	}
	if number, ok := strings.CutPrefix(part, "b"); ok {
		b, ok := entryAt(blocksOf(m.Get("content").String()), number)
		return b.text, ok
	}
	if number, ok := strings.CutPrefix(part, "p"); ok {
		list, _ := s.Conversation()
		m, _ := entryAt(list, at) // a missing message has no parts
		return entryAt(textsOf(m), number)
	}
	if number, ok := strings.CutPrefix(part, "f"); ok {
		f, ok := entryAt(resultOf(m.Get("content").String()), number)
		return f.text, ok
	}
	if numbers, ok := strings.CutPrefix(part, "c"); ok {
		first, second, _ := strings.Cut(numbers, ".")
		c, _ := entryAt(m.Get("tool_calls").Array(), first) // a missing call has no arguments
		a, ok := entryAt(callOf(c).Arguments, second)
		return a.text, ok
	}
	return m.Get("content").String(), true
}

// entryAt returns the entry of a list whose index is a part of an address.
func entryAt[T any](list []T, index string) (entry T, ok bool) {
	i, err := strconv.Atoi(index)
	if err != nil || i < 0 || i >= len(list) {
		return entry, false
	}
	return list[i], true
}
