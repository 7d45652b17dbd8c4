package taskfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"focus/internal/lazyregexp"
)

// noPictures is the value of [Columns].Pictures that shows those of no column.
const noPictures = "none"

const fixPictureColumns = `name the columns that the model sees in tasks.columns.pictures, in their order, as in "left, right"; none shows no column`

var (
	// pictureColumn matches the usual names of a column with pictures, and pictureWord other likely ones.
	pictureColumn = lazyregexp.New(`(?i)^\s*(decoded_)?(image|img|picture|photo)s?(_?(\d+|urls?|paths?|files?|data|bytes|base64))?\s*$`)
	pictureWord   = lazyregexp.New(`(?i)image|picture|photo|screenshot|(\b|_)(img|figure|diagram|chart|frame)s?(\b|_|\d)`)
	// solutionWord matches the name of a picture that tells the answer, and resultWord that of one that may.
	solutionWord = lazyregexp.New(`(?i)solution|answer|explanation|rationale|truth|reward|(\b|_)(gt|sol)(\b|_)`)
	resultWord   = lazyregexp.New(`(?i)target|label|mask|output|result|expected|reference|annotat|edited|completion|response|chosen|rejected`)
	// numberedName matches a name such as image_2.
	numberedName = lazyregexp.New(`^(.*?)[ _-]?(\d{1,3})$`)
)

// picturesOf are the pictures at one place of a row.
type picturesOf struct {
	place
	pictures []*rowPicture
}

func (c picturesOf) has(test func(*rowPicture) bool) bool {
	return slices.ContainsFunc(c.pictures, test)
}

// number splits a name such as image_2. The number is -1 if the name has none.
func (c picturesOf) number() (stem string, n int) {
	m := numberedName.FindStringSubmatch(lowerName(c.column))
	if m == nil {
		return "", -1
	}
	n, _ = strconv.Atoi(m[2]) // it has only digits
	return m[1], n
}

// isUsual reports whether this is the column that verl and TRL show.
func (c picturesOf) isUsual() bool {
	return sameName(c.column, "images") || sameName(c.column, "image")
}

func namesOf(columns []picturesOf) string {
	var names []string
	for _, c := range columns {
		names = append(names, c.column)
	}
	return listed(slices.Compact(names))
}

func flattened(columns []picturesOf) (all []*rowPicture) {
	for _, c := range columns {
		all = append(all, c.pictures...)
	}
	return all
}

// pictureNames returns the columns that the job names.
func (c Columns) pictureNames() (names []string) {
	if c.Pictures == "" || c.Pictures == noPictures {
		return nil
	}
	for name := range strings.SplitSeq(c.Pictures, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return names
}

// namedPictures returns the pictures of the columns that the job names.
func (r *row) namedPictures() (columns []picturesOf) {
	for _, name := range r.config.Columns.pictureNames() {
		if pictures := r.picturesIn(r.get(name), placeOf(name)); pictures != nil {
			columns = append(columns, picturesOf{placeOf(name), pictures})
		}
	}
	return columns
}

// likelyPictures returns the columns whose pictures may belong to the question. wanted is the number of places
// that the prompt has for them.
func (r *row) likelyPictures(all []picturesOf, wanted int) []picturesOf {
	var likely, doubtful []picturesOf
	for _, c := range all {
		switch {
		case solutionWord.MatchString(c.path):
			if c.has(r.showsItself) {
				r.note(fmt.Sprintf("the model does not see the images in %s, which may tell the answer; tasks.columns.pictures names the columns that it sees", c.column))
			}
		case c.has(r.showsItself):
			likely = append(likely, c)
		default:
			doubtful = append(doubtful, c)
		}
	}
	// A mark such as <image> shows that "logo.png" is meant as a picture.
	if likely == nil && wanted > 0 {
		return doubtful
	}
	for _, c := range doubtful {
		if likely == nil && c.has(r.mayBeMissed) {
			r.note(fmt.Sprintf("the model does not see %s as an image; tasks.columns.pictures: %[1]s shows it, and tasks.columns.pictures: none confirms this", c.column))
		}
	}
	// MathVista has a picture's bytes in one column, and the name of its file in another.
	if slices.ContainsFunc(flattened(likely), (*rowPicture).Embedded) {
		return slices.DeleteFunc(likely, func(c picturesOf) bool {
			_, n := c.number()
			return n < 0 && !c.has(func(p *rowPicture) bool { return p.certain || p.Embedded() || p.Exists() })
		})
	}
	return likely
}

// foundColumns groups the pictures by their places. It leaves out those that are placed already, or that are in
// another part of the task, such as its truth.
func (r *row) foundColumns(from Columns, placed []*rowPicture) (columns []picturesOf) {
	tools, _ := r.pick(r.config.Columns.Tools, usual.tools)
	taken := []string{from.Prompt, from.Truth, tools}
	for _, p := range r.found {
		if slices.ContainsFunc(taken, p.under) || slices.Contains(placed, p) {
			continue
		}
		i := slices.IndexFunc(columns, func(c picturesOf) bool { return c.path == p.path })
		if i < 0 {
			i = len(columns)
			columns = append(columns, picturesOf{place: p.place})
		}
		columns[i].pictures = append(columns[i].pictures, p)
	}
	return columns
}

// showsItself reports whether a value or the name of its column shows that it is a picture for the model.
func (r *row) showsItself(p *rowPicture) bool {
	if pictureColumn.MatchString(p.top()) || r.pictureColumns[p.path] {
		return true
	}
	// A task for code or a terminal brings files to work on, such as the logo of a web page.
	if r.config.Code || r.config.Terminal {
		return p.certain && pictureWord.MatchString(p.top())
	}
	// The name of a result, as in output_image: "plot.png", says what the model must make.
	named := pictureWord.MatchString(p.top()) && !resultWord.MatchString(p.top())
	return p.certain || named || p.Exists() && !r.inTemplate(p)
}

// mayBeMissed reports whether a user may expect the model to see a value that does not show itself.
func (r *row) mayBeMissed(p *rowPicture) bool {
	if r.config.Code || r.config.Terminal {
		return p.certain && p.path == p.top()
	}
	return p.path == p.top() && !strings.Contains(p.Text, " ") && (!r.inTemplate(p) || p.Exists())
}

// inTemplate reports whether the prompt has the value as a text, as in "Open {file}".
func (r *row) inTemplate(p *rowPicture) bool { return among(r.template.columns())(p.path) }

// guessPictures chooses among the likely columns, and notes the guess.
func (r *row) guessPictures(likely []picturesOf, wanted int) ([]picturesOf, error) {
	if len(likely) == 0 {
		return nil, nil
	}
	if isSeries(likely) {
		// Two of a series can be equal, as in "Do these differ?", so none is dropped as a copy.
		slices.SortStableFunc(likely, func(a, b picturesOf) int {
			_, first := a.number()
			_, second := b.number()
			return cmp.Compare(first, second)
		})
		stem, _ := likely[0].number()
		r.learn(likely)
		r.note(fmt.Sprintf("the model sees the images in the numbered columns %q, in their order; tasks.columns.pictures names the columns that it sees", stem))
		return likely, r.refuseResult(likely[0])
	}
	likely = withoutCopies(likely)
	// In the forms of verl and TRL, the marks stand for the column images, whatever else the row has.
	if first := likely[0]; len(likely) > 1 && first.isUsual() && !likely[1].isUsual() && len(first.pictures) == wanted {
		r.noteUnseenPictures(likely[1:])
		likely = likely[:1]
	}
	if len(likely) > 1 {
		return nil, r.bad("the row has different images in "+namesOf(likely), fixPictureColumns)
	}
	r.learn(likely)
	if err := r.refuseResult(likely[0]); err != nil {
		return nil, err
	}
	if !likely[0].isUsual() {
		r.note(fmt.Sprintf("the model sees the images in %s; tasks.columns.pictures: %[1]s confirms this, and tasks.columns.pictures: none leaves them out", likely[0].column))
	}
	return likely, nil
}

// refuseResult refuses a column such as target_image. It can be what the model must draw, or what it must find.
func (r *row) refuseResult(c picturesOf) error {
	if !resultWord.MatchString(c.path) {
		return nil
	}
	return r.bad("the images in "+c.column+" can belong to the question or to the answer", fixPictureColumns)
}

func (r *row) noteUnseenPictures(columns []picturesOf) {
	for _, c := range columns {
		r.note(fmt.Sprintf("the model does not see the images in %s, because the prompt has no place for them; tasks.columns.pictures names the columns that it sees", c.column))
	}
}

// learn keeps the columns in which the first rows have pictures.
func (r *row) learn(columns []picturesOf) {
	if !r.surveying {
		return
	}
	for _, c := range columns {
		r.pictureColumns[strings.Clone(c.path)] = true
	}
}

// isSeries reports whether the names of all columns differ only in a number.
func isSeries(columns []picturesOf) bool {
	first, _ := columns[0].number()
	return !slices.ContainsFunc(columns, func(c picturesOf) bool {
		stem, n := c.number()
		return n < 0 || stem != first
	})
}

// withoutCopies drops each column whose pictures another one has too. The usual column comes first.
func withoutCopies(columns []picturesOf) (kept []picturesOf) {
	if len(columns) == 1 {
		return columns
	}
	rank := func(c picturesOf) int {
		if c.isUsual() {
			return 0
		}
		return 1 + strings.Count(c.path, ".")
	}
	slices.SortStableFunc(columns, func(a, b picturesOf) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(len(b.pictures), len(a.pictures)))
	})
	for _, c := range columns {
		if !c.isCopyOf(flattened(kept)) {
			kept = append(kept, c)
		}
	}
	return kept
}

// isCopyOf reports whether all pictures of a column are among others.
func (c picturesOf) isCopyOf(others []*rowPicture) bool {
	if len(others) == 0 {
		return false
	}
	known := map[string]bool{}
	for _, p := range others {
		known[p.Identity()] = true
	}
	return !c.has(func(p *rowPicture) bool { return !known[p.Identity()] })
}
