package taskfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

// noPictures is the value of [Columns].Pictures with which the model sees the images of no column.
const noPictures = "none"

const fixPictureColumns = `name the columns that the model sees in tasks.columns.pictures, in their order, as in "left, right"; none shows no column`

var (
	// pictureColumn matches the usual names of a column with pictures, and pictureWord matches other names that suggest
	// pictures.
	pictureColumn = lazyregexp.New(`(?i)^\s*(decoded_)?(image|img|picture|photo)s?(_?(\d+|urls?|paths?|files?|data|bytes|base64))?\s*$`)
	pictureWord   = lazyregexp.New(`(?i)image|picture|photo|screenshot|(\b|_)(img|figure|diagram|chart|frame)s?(\b|_|\d)`)
	// solutionWord matches the name of a column whose images reveal the answer, and resultWord the name of a column
	// whose images may do so.
	solutionWord = lazyregexp.New(`(?i)solution|answer|explanation|rationale|truth|reward|(\b|_)(gt|sol)(\b|_)`)
	resultWord   = lazyregexp.New(`(?i)target|label|mask|output|result|expected|reference|annotat|edited|completion|response|chosen|rejected`)
	// numberedName matches a column name such as image_2.
	numberedName = lazyregexp.New(`^(.*?)[ _-]?(\d{1,3})$`)
)

// picturesOf has the images in one column of a row, or in one field nested in a column.
type picturesOf struct {
	place
	pictures []*rowPicture
}

func (c picturesOf) has(test func(*rowPicture) bool) bool {
	return slices.ContainsFunc(c.pictures, test)
}

// number splits a column name such as image_2 into its stem and its number. The number is -1 if the name has none.
func (c picturesOf) number() (stem string, n int) {
	m := numberedName.FindStringSubmatch(lowerName(c.column))
	if m == nil {
		return "", -1
	}
	n, _ = strconv.Atoi(m[2]) // the pattern matches only digits
	return m[1], n
}

// isUsual reports whether this is the column `image` or `images`, whose images verl and TRL show to the model.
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

// pictureNames returns the columns that the job names in tasks.columns.pictures.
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

// likelyPictures returns the columns whose pictures may belong to the question. wanted is the number of placeholders
// for pictures in the prompt.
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
	// A placeholder such as <image> in the prompt shows that a doubtful value like "logo.png" is meant as an image.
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

// foundColumns groups the images that were found in a row by their columns. It leaves out images that are in the
// messages already, or that belong to another part of the task, such as its ground truth.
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

// showsItself reports whether a value is clearly an image for the model to see, judged by the value itself or by the
// name of its column.
func (r *row) showsItself(p *rowPicture) bool {
	if pictureColumn.MatchString(p.top()) || r.pictureColumns[p.path] {
		return true
	}
	// A task for code or a terminal brings files to work on, such as the logo of a web page.
	if r.config.Code || r.config.Terminal {
		return p.certain && pictureWord.MatchString(p.top())
	}
	// A column that is named like a result, as in output_image: "plot.png", says what the model must make, and is no
	// input.
	named := pictureWord.MatchString(p.top()) && !resultWord.MatchString(p.top())
	return p.certain || named || p.Exists() && !r.inTemplate(p)
}

// mayBeMissed reports whether a user may expect the model to see a value as an image, although it is not clearly one.
// Such a value gets a warning.
func (r *row) mayBeMissed(p *rowPicture) bool {
	if r.config.Code || r.config.Terminal {
		return p.certain && p.path == p.top()
	}
	return p.path == p.top() && !strings.Contains(p.Text, " ") && (!r.inTemplate(p) || p.Exists())
}

// inTemplate reports whether the prompt's template inserts the value as a text, as in "Open {file}".
func (r *row) inTemplate(p *rowPicture) bool { return among(r.template.columns())(p.path) }

// guessPictures chooses which of the likely columns have the images for the model, and warns about the guess.
func (r *row) guessPictures(likely []picturesOf, wanted int) ([]picturesOf, error) {
	if len(likely) == 0 {
		return nil, nil
	}
	if isSeries(likely) {
		// Two images in numbered columns can be equal, as in "Do these differ?", so none is dropped as a copy.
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
	// In the formats of verl and TRL, the placeholders stand for the column `images`, whatever else the row has.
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

// refuseResult refuses to guess about a column such as target_image. Its image can be what the model must draw, or what
// it must find.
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

// learn remembers that these columns have images, while the first rows of the data set are surveyed.
func (r *row) learn(columns []picturesOf) {
	if !r.surveying {
		return
	}
	for _, c := range columns {
		r.pictureColumns[strings.Clone(c.path)] = true
	}
}

// isSeries reports whether the names of all columns differ only in a number, as image_1 and image_2 do.
func isSeries(columns []picturesOf) bool {
	first, _ := columns[0].number()
	return !slices.ContainsFunc(columns, func(c picturesOf) bool {
		stem, n := c.number()
		return n < 0 || stem != first
	})
}

// withoutCopies drops each column whose images another column has too. The column `image` or `images` comes first in
// the result.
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
