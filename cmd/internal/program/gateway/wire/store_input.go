package wire

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// This file follows input_item_list_params.py and response_item_list.py in openai/types/responses of openai 3.69.1.

// storedInput has the JSON of each item in the input of a request. A reference is replaced by its item, and
// a picture by its name.
type storedInput []string

// keepInput keeps the input of a Responses request, so that the program can list its items later. It keeps nothing if
// the program says store: false.
func (p *parser) keepInput(top fields) {
	if p.store == nil || top["store"].Type == gjson.False {
		return
	}
	input := top["input"]
	if input.Type == gjson.String {
		p.input = storedInput{`{"role":"user","content":` + input.Raw + `}`}
		return
	}
	input.ForEach(func(_, item gjson.Result) bool {
		p.input = append(p.input, p.store.share(item))
		return true
	})
}

// share returns the JSON of an item of an input. Equal items of one session share one string, and a reference is
// replaced by the item that it names.
func (s *Store) share(item gjson.Result) string {
	s.mu.Lock()
	shared, known := s.inputs[item.Raw]
	s.mu.Unlock()
	if known {
		return shared
	}
	raw := strings.Clone(item.Raw)
	shared = raw
	if isReference(item.Map()) {
		shared = s.item(item.Get("id").Str)
	}
	if shared == "" {
		return "" // the request is refused
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inputs == nil {
		s.inputs = map[string]string{}
	}
	s.inputs[raw] = shared
	return shared
}

// inputIDPrefix begins the id of an item that came without one: item_RESPONSE_POSITION. It lacks [idMarker],
// because such an item is no part of the reply of that response.
const inputIDPrefix = "item_"

// inputItem returns the JSON of the item with this id among the inputs of the session, or an empty string. The caller
// holds s.mu.
func (s *Store) inputItem(id string) string {
	if place, ours := strings.CutPrefix(id, inputIDPrefix); ours {
		response, position, _ := strings.Cut(place, "_")
		stored := s.responses[newID("resp", response)]
		i, err := strconv.Atoi(position)
		if stored != nil && err == nil && i >= 0 && i < len(stored.req.input) {
			return stored.req.input[i]
		}
	}
	// An id that the program has given to two different items names neither.
	found := ""
	for _, item := range s.inputs {
		if id == "" || item == found || gjson.Get(item, "id").Str != id {
			continue
		}
		if found != "" {
			return ""
		}
		found = item
	}
	return found
}

// listedItem is the JSON of an item of an input, with the id under which it is listed.
type listedItem struct{ id, text string }

// withAllFields returns an item of an input as the API lists it, with the fields filled in that a request may leave
// out.
func withAllFields(id string, given gjson.Result) object {
	item := object{"id", id, "type", cmp.Or(given.Get("type").Str, "message"), "status", cmp.Or(given.Get("status").Str, "completed")}
	given.ForEach(func(key, value gjson.Result) bool {
		switch {
		case key.Str == "id" || key.Str == "type" || key.Str == "status":
		case key.Str != "content" || value.Type != gjson.String:
			item = append(item, key.Str, json.RawMessage(value.Raw))
		case given.Get("role").Str == "assistant":
			item = append(item, "content", []object{{"type", "output_text", "text", value.Str, "annotations", []object{}}})
		default:
			item = append(item, "content", []object{{"type", "input_text", "text", value.Str}})
		}
		return true
	})
	return item
}

// defaultPageSize is the number of items in a page if the request gives no limit.
const defaultPageSize = 20

// writeInput sends one page of the items of the input. The newest comes first, unless the order is asc.
func (stored *storedResponse) writeInput(w http.ResponseWriter, query url.Values, pictures *Pictures) error {
	var items []listedItem
	seen := map[string]bool{}
	for i, text := range stored.req.input {
		id := cmp.Or(gjson.Get(text, "id").Str, inputIDPrefix+stored.id+"_"+strconv.Itoa(i))
		// A program that turns the pages by an id would never get past one that comes twice.
		if !seen[id] {
			seen[id] = true
			items = append(items, listedItem{id, text})
		}
	}
	if query.Get("order") != "asc" {
		slices.Reverse(items)
	}
	size, err := strconv.Atoi(query.Get("limit"))
	if err != nil || size < 1 {
		size = defaultPageSize
	}
	start := slices.IndexFunc(items, func(item listedItem) bool { return item.id == query.Get("after") }) + 1
	end := start + min(size, len(items)-start)
	first, last := "", ""
	if start < end {
		first, last = items[start].id, items[end-1].id
	}
	var page []object
	for _, item := range items[start:end] {
		text, err := pictures.withDataURLs(item.text)
		if err != nil {
			return err
		}
		page = append(page, withAllFields(item.id, gjson.Parse(text)))
	}
	writeJSON(w, http.StatusOK, object{"object", "list", "data", page, "has_more", end < len(items), "first_id", first, "last_id", last})
	return nil
}
