package taskfile

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/picturesource"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/task/taskfolder"
	"focus/internal/text/lazyregexp"
)

// rowPicture is a value of a row that may be a picture.
type rowPicture struct {
	*picturesource.Source
	place
	// written is the value as a prompt's template would insert it.
	written string
	// certain says that the value is surely an image, and not just a name such as logo.png, which a task can merely
	// mention.
	certain bool
}

// place says where a value is in its row.
type place struct {
	// path has the keys that lead to the value, with dots between them. column is its part before the first list.
	path, column string
	inList       bool
}

func placeOf(column string) place { return place{path: column, column: column} }

func (p place) child(key string) place {
	p.path += "." + key
	if !p.inList {
		p.column = p.path
	}
	return p
}

// under reports whether the value is in the named column, at any depth.
func (p place) under(column string) bool {
	n := len(column)
	return sameName(p.path, column) || n < len(p.path) && p.path[n] == '.' && sameName(p.path[:n], column)
}

// top returns the name of the top-level column that has the value.
func (p place) top() string {
	name, _, _ := strings.Cut(p.path, ".")
	return name
}

// findPictures lists the values of the row that may be pictures.
func (r *row) findPictures() {
	r.found, r.marked = nil, nil
	if r.config.IgnoreMedia || r.kind == rowfile.Folder {
		return
	}
	for _, m := range r.columns {
		// Skip the columns with the files and tests of a task, which can have many megabytes.
		if m.name == taskfolder.Column || r.config.Code && slices.Contains(bulky, m.name) {
			continue
		}
		r.found = r.appendFound(r.found, m.value, placeOf(m.name))
	}
}

func (r *row) appendFound(found []*rowPicture, v gjson.Result, at place) []*rowPicture {
	v = structured(v)
	if v.Type == gjson.String {
		if p := r.guessedPicture(v.Str, at); p != nil {
			return append(found, p)
		}
	}
	if v.Type != gjson.JSON {
		return found
	}
	if isImageStruct(v) {
		return r.appendImageStruct(found, v, at)
	}
	isList := v.IsArray()
	at.inList = at.inList || isList
	for key, child := range v.ForEach {
		switch {
		case child.Type != gjson.String && child.Type != gjson.JSON:
		case isList:
			found = r.appendFound(found, child, at)
		default:
			found = r.appendFound(found, child, at.child(key.Str))
		}
	}
	return found
}

// guessedPicture returns a text of a row as a possible image, or nil if the text does not look like one.
func (r *row) guessedPicture(text string, at place) *rowPicture {
	// In a column where other rows have an image, a damaged image must not pass for a text.
	certain := picturesource.IsBase64(text) || r.pictureColumns[at.path] && strings.TrimSpace(text) != ""
	if certain || picturesource.HasExtension(text) {
		return r.pictureAt(text, at, certain)
	}
	if (picturesource.IsAddress(text) || picturesource.IsSVG(text)) && pictureColumn.MatchString(at.top()) {
		return r.pictureAt(text, at, false)
	}
	return nil
}

func (r *row) pictureAt(text string, at place, certain bool) *rowPicture {
	return &rowPicture{Source: picturesource.Of(text, r.folder), place: at, written: text, certain: certain}
}

// isImageStruct reports whether a value has the form of Hugging Face's Image: {bytes, path}.
func isImageStruct(v gjson.Result) (is bool) {
	for key, field := range v.ForEach {
		// In a list of files, "bytes" is a size, so an object with a number is no image.
		if key.Str != "bytes" && key.Str != "path" || field.Type == gjson.Number {
			return false
		}
		is = is || key.Str == "bytes"
	}
	return is
}

func (r *row) appendImageStruct(found []*rowPicture, v gjson.Result, at place) []*rowPicture {
	p := r.imageStruct(v, at)
	// Sound and other files have the same form {bytes, path}. Without recognisable bytes or a file name, only the
	// column's name or its images in other rows can say that this is an image.
	p.certain = p.Kind == picturesource.Base64 && p.Text != picturesource.UnknownBytes || picturesource.IsSVG(p.Text) ||
		picturesource.HasExtension(v.Get("path").Str) || r.pictureColumns[at.path]
	if p.certain || pictureColumn.MatchString(at.top()) {
		return append(found, p)
	}
	return found
}

// imageStruct reads a value of Hugging Face's type Image. As in the library datasets, its path counts only if it has no
// bytes.
func (r *row) imageStruct(v gjson.Result, at place) *rowPicture {
	data, path := v.Get("bytes"), v.Get("path").Str
	p := r.pictureAt(picturesource.UnknownBytes, at, true)
	switch {
	case picturesource.IsBase64(data.Str):
		p.Text = data.Str
	case data.Type != gjson.Null:
		p.Source = &picturesource.Source{Kind: picturesource.Raw, Text: data.String()}
	case path != "":
		p.Source = picturesource.Of(path, r.folder)
	}
	p.written = v.Raw
	return p
}

// pictureKeys are the keys under which the formats of OpenAI, Anthropic, Qwen and transformers have the image in an
// object.
var pictureKeys = []string{"image", "image_url", "source", "url", "data", "base64", "path"}

// picturesIn returns the images in a value that is known to contain only images.
func (r *row) picturesIn(v gjson.Result, at place) (all []*rowPicture) {
	v = structured(v)
	switch {
	case v.Type == gjson.Null, v.Type == gjson.String && strings.TrimSpace(v.Str) == "", v.Str == "[]":
		return nil
	case v.Type == gjson.String:
		return []*rowPicture{r.pictureAt(v.Str, at, true)}
	case v.IsArray():
		for _, item := range v.Array() {
			all = append(all, r.picturesIn(item, at)...)
		}
		return all
	case v.Get("bytes").Type != gjson.Null, isImageStruct(v):
		return []*rowPicture{r.imageStruct(v, at)}
	}
	for _, key := range pictureKeys {
		if found := r.picturesIn(v.Get(key), at); found != nil {
			return found
		}
	}
	if found := r.appendFound(nil, v, at); found != nil {
		return found
	}
	return []*rowPicture{r.pictureAt(picturesource.UnknownBytes, at, true)}
}

// picturesAsText matches a text that may be a list or an object with pictures.
var picturesAsText = lazyregexp.New(`(?i)\.(png|jpe?g|gif|webp|bmp|tiff?|svg)\\?['"]|['"](data:image|iVBOR|\\?/9j|bytes['"]:)`)

// structured reads a text that has a list or an object with pictures, as a cell of CSV does. It returns all
// other values as they are.
func structured(v gjson.Result) gjson.Result {
	if v.Type != gjson.String || len(v.Str) < 2 {
		return v
	}
	text := v.Str
	switch text[:2] {
	case `b'`, `b"`:
		text = picturesource.WithURLs(text)
		if text[0] != '"' {
			return v
		}
	case `["`, `['`, `[{`, `[[`, `[b`, `{"`, `{'`:
		text = picturesource.WithURLs(text)
		if !picturesAsText.MatchString(text) {
			return v
		}
	default:
		return v
	}
	if literal, err := jsontext.Literal(text); err == nil {
		return gjson.Parse(literal)
	}
	return v
}

// withHashes returns a JSON value with sha256:HASH in place of the bytes of each picture.
func withHashes(value []byte) []byte {
	if len(value) == 0 {
		return value
	}
	return appendWithHashes(nil, gjson.ParseBytes(value))
}

func appendWithHashes(dst []byte, v gjson.Result) []byte {
	switch inner := structured(v); {
	case picturesource.IsBase64(inner.Str):
		return jsontext.AppendText(dst, picturesource.Of(inner.Str, "").Identity())
	case inner.Type != gjson.JSON:
		return append(dst, v.Raw...)
	case v.Type == gjson.String:
		// A list or object that the row stored as a JSON string stays a string.
		if short := string(appendWithHashes(nil, inner)); short != inner.Raw {
			return jsontext.AppendText(dst, short)
		}
		return append(dst, v.Raw...)
	}
	isList := v.IsArray()
	dst = append(dst, v.Raw[0])
	for key, child := range v.ForEach {
		if !isList {
			dst = append(dst, key.Raw+":"...)
		}
		dst = append(appendWithHashes(dst, child), ',')
	}
	return jsontext.Closed(dst, v.Raw[len(v.Raw)-1])
}
