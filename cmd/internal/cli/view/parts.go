package view

import (
	"errors"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// partBytes is the most HTML of the turns or notes on one page, besides one that is longer by itself. It leaves
// room for the rest of a page of 1 MB.
const partBytes = 700_000

// errPart says that an address names a part in a wrong way.
var errPart = errors.New("want a whole number, such as 12")

// items are the numbered things of a page that shows them in parts.
type items struct {
	// name is their plural, and id is what stands before a number in the id of an element.
	name, id     string
	first, count int
	// render writes the item at an index. Only those of one part are asked for, and one more.
	render func(i int) (template.HTML, error)
}

// pagePart has the items that one page shows.
type pagePart struct {
	Name, ID string
	// First and Last are the numbers of all items, and From and To those of Items.
	First, Last, From, To int
	Items                 []template.HTML
	// Query is that of the page, without its part.
	Query url.Values
}

// part returns the items that fit into room bytes. They begin at the number `from` of the query, or end at `to`.
// If they reach an end of the list, the room that is left is filled on the other side. So a short list is always whole.
func (l items) part(query url.Values, room int) (pagePart, error) {
	key, step := "from", 1
	if query.Has("to") {
		key, step = "to", -1
	}
	number := l.first
	if text := query.Get(key); text != "" {
		var err error
		number, err = strconv.Atoi(text)
		if err != nil {
			return pagePart{}, fmt.Errorf("%s is %q in the address: %w", key, text, errPart)
		}
	}
	start := max(l.first, min(number, l.first+l.count-1)) - l.first
	shown := map[int]template.HTML{}
	hasLong := false
	for _, way := range [][2]int{{start, step}, {start - step, -step}} {
		for i := way[0]; i >= 0 && i < l.count && room >= 0; i += way[1] {
			html, err := l.render(i)
			if err != nil {
				return pagePart{}, err
			}
			// No page is small enough for such an item. Counting it would only part it from its short neighbours.
			if len(html) > partBytes && !hasLong {
				hasLong = true
			} else {
				room -= len(html)
			}
			if room >= 0 || i == start {
				shown[i] = html
			}
		}
	}
	return l.partOf(shown, query), nil
}

func (l items) partOf(shown map[int]template.HTML, query url.Values) pagePart {
	p := pagePart{Name: l.name, ID: l.id, First: l.first, Last: l.first + l.count - 1, From: l.first, Query: maps.Clone(query)}
	p.Query.Del("from")
	p.Query.Del("to")
	for _, i := range slices.Sorted(maps.Keys(shown)) {
		if p.Items == nil {
			p.From = l.first + i
		}
		p.Items = append(p.Items, shown[i])
	}
	p.To = p.From + len(p.Items) - 1
	return p
}

// IsWhole reports whether the page has all items.
func (p pagePart) IsWhole() bool { return p.From == p.First && p.To == p.Last }

// Has reports whether the page has the item with a number.
func (p pagePart) Has(number int) bool { return p.From <= number && number <= p.To }

// With returns the address of a page that has an item, without a fragment. It is empty for this page.
func (p pagePart) With(number int) string {
	if p.Has(number) {
		return ""
	}
	return p.address("from", number)
}

// Link returns the address of an item.
func (p pagePart) Link(number int) string { return p.With(number) + p.anchor(number) }

// Earlier returns the address of the part before this one.
func (p pagePart) Earlier() string { return p.address("to", p.From-1) + p.anchor(p.From-1) }

// Later returns the address of the part after this one.
func (p pagePart) Later() string { return p.Link(p.To + 1) }

// Start is the value of `from` that gives this part again. It is empty for the first part.
func (p pagePart) Start() string {
	if p.From == p.First {
		return ""
	}
	return strconv.Itoa(p.From)
}

func (p pagePart) anchor(number int) string { return "#" + p.ID + strconv.Itoa(number) }

func (p pagePart) address(key string, number int) string {
	query := maps.Clone(p.Query)
	query.Set(key, strconv.Itoa(number))
	return "?" + query.Encode()
}

// fragment writes a piece of a page.
func fragment(name string, data any) (template.HTML, error) {
	var b strings.Builder
	err := templates().ExecuteTemplate(&b, name, data)
	return template.HTML(b.String()), err
}

// renderPart writes a page, or the error that came instead of its part.
func (s *Server) renderPart(w http.ResponseWriter, a *asked, name string, data any, err error) {
	switch {
	case errors.Is(err, errPart):
		s.refuse(w, a.Request, http.StatusBadRequest, err)
	case err != nil:
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
	default:
		s.render(w, name, data)
	}
}
