package taskfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// While a prompt is put together, a picture stands in its text as a number between two fence bytes. The number is a
// position in row.marked. No row has the fence, because it is not UTF-8.
const (
	fence = "\xff"
	// emptyPart stands in a prompt's text for the part {"type": "image"}, whose image is in a column.
	emptyPart = fence + "?" + fence
)

var (
	plainMark    = lazyregexp.New(`<image>|<\|vision_start\|><\|image_pad\|><\|vision_end\|>|<\|image(_pad)?\|>`)
	numberedMark = lazyregexp.New(`<\|?image[ _]?(\d{1,3})\|?>`)
)

// mark returns the internal placeholder that stands for some images while a prompt is put together.
func (r *row) mark(pictures ...*rowPicture) string {
	var text strings.Builder
	for _, p := range pictures {
		text.WriteString(fence + strconv.Itoa(len(r.marked)) + fence)
		r.marked = append(r.marked, p)
	}
	return text.String()
}

// markOfPart returns the internal placeholder for an image part of a message's content.
func (r *row) markOfPart(part gjson.Result) string {
	if r.config.IgnoreMedia {
		return ""
	}
	// Skip keys that are null, because in Parquet each part of a message has the keys of all other parts.
	for _, key := range slices.Concat([]string{"bytes"}, pictureKeys, []string{"file_id"}) {
		if v := part.Get(key); v.Type != gjson.Null && v.Raw != `""` {
			return r.mark(r.picturesIn(part, placeOf("the prompt"))...)
		}
	}
	return emptyPart
}

// markOfColumn returns the internal placeholder for the images that {name} inserts in a template, or "" if the column
// has no images.
func (r *row) markOfColumn(name string) string {
	if r.config.IgnoreMedia {
		return ""
	}
	if among(r.config.Columns.pictureNames())(name) {
		return r.mark(r.picturesIn(r.get(name), placeOf(name))...)
	}
	var pictures []*rowPicture
	for _, p := range r.found {
		// In "Open {file}", the name of a file stays a name, also if the file is there.
		byName := r.config.Columns.Pictures == "" && pictureColumn.MatchString(name)
		if sameName(p.column, name) && (p.certain || byName) {
			pictures = append(pictures, p)
		}
	}
	return r.mark(pictures...)
}

// showPictures puts the pictures of the row into messages. Their bytes are not read yet: see [Set.loadPictures]. It
// returns the columns that the pictures are from.
func (r *row) showPictures(messages []rollout.Message, from Columns) (string, error) {
	if r.config.IgnoreMedia || len(messages) == 0 {
		return "", nil
	}
	r.markCopiedBytes(messages)
	parts := count(messages, emptyPart)
	var err error
	if r.found != nil || parts > 0 || r.config.Columns.Pictures != "" {
		err = r.markColumns(messages, from, parts)
	}
	if err != nil || r.marked == nil {
		return "", err
	}
	return r.placeMarked(messages)
}

// markCopiedBytes replaces images that have got into the prompt's text as base64, for example as options of a question,
// with placeholders.
func (r *row) markCopiedBytes(messages []rollout.Message) {
	for _, p := range r.found {
		if p.certain && p.Embedded() && count(messages, p.written) > 0 {
			mark := r.mark(p)
			rewrite(messages, func(text string) string { return strings.ReplaceAll(text, p.written, mark) })
		}
	}
}

// markColumns decides where in the messages the images of the row's columns go, and puts placeholders there. parts is
// the number of parts {"type": "image"} without an image of their own.
func (r *row) markColumns(messages []rollout.Message, from Columns, parts int) (err error) {
	plain, numbered := matches(messages, plainMark), matches(messages, numberedMark)
	wanted := parts
	if parts == 0 {
		wanted = len(plain)
	}
	guessed := r.config.Columns.Pictures == ""
	columns := r.namedPictures()
	placed := r.markedIn(messages)
	if guessed {
		columns = r.likelyPictures(r.foundColumns(from, placed), wanted+len(numbered))
	}
	switch {
	case len(columns) == 0 && parts == 0:
		return nil
	case wanted == 0 && numbered != nil:
		return r.markNumbered(messages, columns, numbered)
	case wanted == 0 && placed != nil:
		// The prompt already contains its images. A column that the job names is still shown if the prompt lacks its
		// images.
		columns = slices.DeleteFunc(columns, func(c picturesOf) bool { return c.isCopyOf(placed) })
		if guessed {
			r.noteUnseenPictures(columns)
			return nil
		}
	case guessed:
		columns, err = r.guessPictures(columns, wanted)
		if err != nil {
			return err
		}
	}
	pictures := flattened(columns)
	if wanted == 0 {
		return r.markBeforeQuestion(messages, pictures)
	}
	if wanted != len(pictures) {
		return r.badCount(wanted, columns)
	}
	next := func(string) string {
		mark := r.mark(pictures[0])
		pictures = pictures[1:]
		return mark
	}
	rewrite(messages, func(text string) string {
		if parts == 0 {
			return plainMark.ReplaceAllStringFunc(text, next)
		}
		for strings.Contains(text, emptyPart) {
			text = strings.Replace(text, emptyPart, next(""), 1)
		}
		return text
	})
	return nil
}

func (r *row) badCount(marks int, columns []picturesOf) error {
	has := "the row has no image"
	if len(columns) > 0 {
		has = fmt.Sprintf("the number of images in %s is %d", namesOf(columns), len(flattened(columns)))
	}
	return r.bad(fmt.Sprintf("the number of marks such as <image> in the prompt is %d, and %s", marks, has),
		"write one mark for each image, or name the columns with the images in tasks.columns.pictures")
}

// markBeforeQuestion puts the placeholders for images where TRL puts images: before the first text of the user.
func (r *row) markBeforeQuestion(messages []rollout.Message, pictures []*rowPicture) error {
	i := slices.IndexFunc(messages, func(m rollout.Message) bool { return m.Role == rollout.RoleUser })
	if i < 0 {
		return r.bad("the prompt has no message of the user for the images", "write <image> where each belongs")
	}
	messages[i].Content = r.mark(pictures...) + messages[i].Content
	return nil
}

// markNumbered replaces a placeholder such as <image 2> with the image in the column image_2, or else with the second
// image of the row.
func (r *row) markNumbered(messages []rollout.Message, columns []picturesOf, marks []string) (err error) {
	byNumber := map[int][]*rowPicture{}
	used := map[int]bool{}
	for _, mark := range marks {
		used[numberOf(mark)] = true
	}
	if isSeries(columns) {
		// MMMU also has the images of its explanations in the numbered columns. No placeholder in the question names
		// them.
		for _, c := range columns {
			_, n := c.number()
			byNumber[n] = c.pictures
			if !used[n] {
				r.note("the model sees only those images of numbered columns that a mark such as <image 1> names")
			}
		}
	} else {
		if r.config.Columns.Pictures == "" {
			columns, err = r.guessPictures(columns, len(used))
		}
		if err != nil {
			return err
		}
		if len(flattened(columns)) != len(used) {
			return r.badCount(len(used), columns)
		}
		first := 1
		if used[0] {
			first = 0
		}
		for i, p := range flattened(columns) {
			byNumber[first+i] = []*rowPicture{p}
		}
	}
	for _, mark := range marks {
		if byNumber[numberOf(mark)] == nil {
			return r.bad(fmt.Sprintf("the prompt has the mark %s, and the row has no image with this number", mark), "correct the mark, or add the image")
		}
	}
	rewrite(messages, func(text string) string {
		return numberedMark.ReplaceAllStringFunc(text, func(mark string) string { return r.mark(byNumber[numberOf(mark)]...) })
	})
	return nil
}

func numberOf(mark string) int {
	n, _ := strconv.Atoi(numberedMark.FindStringSubmatch(mark)[1]) // the pattern matches only digits
	return n
}

// pieces splits a message's text at its image placeholders. There is one text more than images. The image of a part
// {"type": "image"} is nil.
func (r *row) pieces(content string) (texts []string, pictures []*rowPicture) {
	for i, piece := range strings.Split(content, fence) {
		if i%2 == 0 {
			texts = append(texts, piece)
			continue
		}
		var p *rowPicture
		if n, err := strconv.Atoi(piece); err == nil {
			p = r.marked[n]
		}
		pictures = append(pictures, p)
	}
	return texts, pictures
}

// markedIn returns the images whose placeholders are in the messages.
func (r *row) markedIn(messages []rollout.Message) (all []*rowPicture) {
	for _, m := range messages {
		_, pictures := r.pieces(m.Content)
		all = append(all, pictures...)
	}
	return slices.DeleteFunc(all, func(p *rowPicture) bool { return p == nil })
}

// placeMarked replaces the placeholders in the messages' texts with the images themselves, and returns the names of
// their columns.
func (r *row) placeMarked(messages []rollout.Message) (string, error) {
	if count(messages, fence)/2 > picture.MaxInRollout {
		return "", r.bad("the row has "+picture.ErrTooMany.Error(), "remove some")
	}
	var columns []string
	for i := range messages {
		m := &messages[i]
		texts, pictures := r.pieces(m.Content)
		m.Content = texts[0]
		for k, p := range pictures {
			*m = m.WithPicture(rollout.Picture{File: p})
			m.Content += texts[k+1]
			if !slices.Contains(columns, p.column) {
				columns = append(columns, p.column)
			}
		}
	}
	return strings.Join(columns, ", "), nil
}

// withoutMarks returns a message's text without its image placeholders. It is for a message that the model does not
// get.
func (r *row) withoutMarks(content string) string {
	texts, _ := r.pieces(content)
	return strings.Join(texts, "")
}

func count(messages []rollout.Message, text string) (n int) {
	for _, m := range messages {
		n += strings.Count(m.Content, text)
	}
	return n
}

func matches(messages []rollout.Message, mark *lazyregexp.Regexp) (all []string) {
	for _, m := range messages {
		all = append(all, mark.FindAllString(m.Content, -1)...)
	}
	return all
}

func rewrite(messages []rollout.Message, change func(string) string) {
	for i := range messages {
		messages[i].Content = change(messages[i].Content)
	}
}
