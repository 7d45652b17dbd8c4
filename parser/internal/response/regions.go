package response

import (
	"iter"
	"maps"

	"focus/parser/internal/pyregex"
)

// Region is a stretch of a reply. All positions are byte offsets.
type Region struct {
	// Field is nil for text that belongs to no field.
	Field *Field
	// Start and End include the markers. From and To are the text between them.
	Start, From, To, End int
	// Unclosed says that the text ended before the closing marker of a region that a marker has opened.
	Unclosed bool
	// Groups are the named groups of both markers.
	Groups map[string]string
}

// Lead returns the part of a prompt that already belongs to the reply. That is the text after the last start anchor.
// found is false if the prompt has no anchor.
func (t *Template) Lead(prompt string) (lead string, found bool) {
	anchors := t.anchor.All(prompt)
	if len(anchors) == 0 {
		return "", false
	}
	return prompt[anchors[len(anchors)-1].End:], true
}

// watch is a marker that may come next.
type watch struct {
	matcher *pyregex.Matcher
	// opens is nil for a closing marker.
	opens *Field
}

// Regions divides a reply. inside is the field in which the reply begins, or nil. Inside a region, only its closing
// marker counts. Text outside of marked regions is left out if it is empty.
func (t *Template) Regions(text string, inside *Field) iter.Seq[Region] {
	return func(yield func(Region) bool) {
		outside, closing := t.watches(text)
		pos := 0
		for open := (Region{Field: inside}); ; {
			if open.Field != nil && open.Field != t.implicit {
				r := closeRegion(open, text, closing[open.Field])
				// Two empty markers at one place would match for ever.
				if !yield(r) || r.End == r.Start && r.Field != inside {
					return
				}
				pos = r.End
				inside = nil
			}
			m, opens, found := firstMarker(text, pos, outside)
			between := Region{Field: t.implicit, Start: pos, From: pos, To: m.Start, End: m.Start}
			if opens == nil {
				between.End = m.End
				between.Groups = m.Groups
			}
			if between.From < between.To && !yield(between) {
				return
			}
			// An empty marker at the end opens nothing, and one that closes nothing would match for ever.
			if !found || m.Start == len(text) || opens == nil && m.End == pos {
				return
			}
			pos = m.End
			open = Region{Field: opens, Start: m.Start, From: m.End, Groups: m.Groups}
		}
	}
}

// watches returns the markers that count outside of a region, and the closing marker of each field.
func (t *Template) watches(text string) (outside []watch, closing map[*Field][]watch) {
	closing = map[*Field][]watch{}
	for _, f := range t.Fields {
		if f.Open != nil {
			outside = append(outside, watch{f.Open.In(text), f})
		}
		if f.Close != nil {
			closing[f] = []watch{{matcher: f.Close.In(text)}}
		}
	}
	return append(outside, closing[t.implicit]...), closing
}

// closeRegion finds the end of a region that has been opened.
func closeRegion(r Region, text string, closing []watch) Region {
	m, _, found := firstMarker(text, r.From, closing)
	r.To = m.Start
	r.End = m.End
	r.Unclosed = !found && len(closing) > 0
	if r.Groups == nil {
		r.Groups = m.Groups
	} else {
		maps.Copy(r.Groups, m.Groups)
	}
	return r
}

// firstMarker returns the marker that begins first. Of several there, it takes the longest, and then the first in
// the list. Without a marker, m is the empty match at the end of the text.
//
// All markers are tried at each place before the next place. A search for each one alone would pass over the same
// text again for each region.
func firstMarker(text string, pos int, watches []watch) (m pyregex.Match, opens *Field, found bool) {
	for ; pos <= len(text); pos = pyregex.After(text, pos) {
		for _, w := range watches {
			other, ok := w.matcher.At(pos)
			if ok && (!found || other.End > m.End) {
				m, opens = other, w.opens
				found = true
			}
		}
		if found {
			return m, opens, true
		}
	}
	return pyregex.Match{Start: len(text), End: len(text)}, nil, false
}
