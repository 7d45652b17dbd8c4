package taskfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

var (
	mediaColumn = lazyregexp.New(`(?i)^\s*(decoded_)?(image|img|picture|photo|video|audio)s?(_?(\d+|urls?|paths?|files?|data|bytes|base64))?\s*$`)
	// mediaValue matches a value that looks like an image, a video or sound: files, addresses, base64 and the objects
	// of Hugging Face datasets. It does not match the name of a container, which coding tasks have in a column "image".
	mediaValue = lazyregexp.New(`(?i)\.(png|jpe?g|gif|webp|bmp|tiff?|svg|mp[34]|avi|mov|webm|wav|flac|ogg)\b|"(https?:|data:|iVBOR|/9j/|bytes":)`)
	mediaMark  = lazyregexp.New(`<(image|video|audio)[ _]?\d*>|<\|(image|video|audio)\w*\|>`)

	// turnMarks are the tokens that begin a turn in the chat templates of the usual models.
	turnMarks = []string{
		"<|im_start|>", "<|start_header_id|>", "<|header_start|>", "<start_of_turn>", "[INST]", "<|user|>", "<|assistant|>",
		"<｜User｜>", "<｜Assistant｜>", "<|start|>", "<|im_user|>", "<|start_of_role|>", "<|START_OF_TURN_TOKEN|>",
	}
)

// checkMedia refuses a row whose question needs video, sound or an image that the task's messages do not have.
func (r *row) checkMedia(messages []rollout.Message) error {
	if r.config.IgnoreMedia || len(messages) == 0 {
		return nil
	}
	marks := matches(messages, mediaMark)
	guessed := r.config.Columns.Pictures == ""
	forPictures := len(slices.DeleteFunc(slices.Clone(marks), func(mark string) bool { return !strings.Contains(mark, "image") }))
	// In a data set of texts, <image> can be a tag of SVG. In a data set with images, it shows that this row's image is
	// missing.
	if forPictures > 0 && r.marked == nil && (r.setHasPictures || r.config.Columns.pictureNames() != nil) {
		return r.badCount(forPictures, nil)
	}
	for _, m := range r.written {
		if !mediaColumn.MatchString(m.name) {
			continue
		}
		isRead := r.marked != nil || !guessed || slices.ContainsFunc(r.found, func(p *rowPicture) bool { return p.under(m.name) })
		if isRead && pictureColumn.MatchString(m.name) {
			continue
		}
		// The name of a column proves nothing: "image" can be "python:3.12". Either the value must look
		// like media, as "a.mp4" does, or the prompt must point to it with a mark such as <video>.
		pointedTo := marks != nil && m.value.Raw != "[]"
		if pointedTo || mediaValue.MatchString(m.value.Raw) {
			return r.bad(m.name+" has video, sound, or an image in a form that focus cannot read", "remove the row, or use its text alone with tasks.ignore_media: true")
		}
	}
	if marks != nil && guessed {
		r.note("the prompt has a mark such as <image>, but the model gets only text in its place; tasks.ignore_media: true confirms this")
	}
	return nil
}

// beforeFirstTurn matches what a chat template writes before its first turn, such as <s> or <|begin_of_text|>.
var beforeFirstTurn = lazyregexp.New(`^\s*(?:(?:<[^<>]*>|\[gMASK\])\s*){0,2}$`)

// startOfReply matches what follows the first mark of a prompt that ends where the reply begins.
var startOfReply = lazyregexp.New(`(?:^|[>\]])(?:assistant|model)?(?:<[^<>]*>)?\s*(?:<think>\s*)?$`)

// noteChatTemplate reports a prompt to which a chat template was applied before it was stored.
func (r *row) noteChatTemplate(messages []rollout.Message) {
	for _, m := range messages {
		for _, mark := range turnMarks {
			before, after, found := strings.Cut(m.Content, mark)
			if !found {
				continue
			}
			// A template begins the text with a mark, or ends it with the start of a reply. A question can quote one.
			if beforeFirstTurn.MatchString(before) || startOfReply.MatchString(after) {
				text := fmt.Sprintf("the prompt has control tokens such as %s, so it has a chat template already; "+
					"store the plain question or the messages, and name that column in tasks.columns.prompt", mark)
				r.notes.addMistake(r.origin, Mistake{Kind: text, HasTemplate: true})
				return
			}
			r.note(fmt.Sprintf("the prompt has the text of control tokens, such as %s; if that is a chat template, name a column with the plain question in tasks.columns.prompt", mark))
		}
	}
}

// notePaddedTruth warns of a ground truth from Parquet or Arrow that has a key whose value is null. Such a file gives
// each object the keys of all rows, so the null may not be the row's own. Removing it would erase real nulls.
func (r *row) notePaddedTruth(name string, truth gjson.Result) {
	if r.kind == rowfile.Columnar && truth.IsObject() && len(members(truth)) < len(truth.Map()) {
		r.note(name + " has keys that are null, which this file format adds for the keys of other rows; ignore them when you compare, or store the object as a text of JSON")
	}
}

// noteTruthAsText warns about a ground truth in CSV that is read as a text, but was probably a list of answers before
// it was saved.
func (r *row) noteTruthAsText(name string, truth gjson.Result) {
	if r.kind == rowfile.Cells && strings.ContainsAny(truth.Str, `"'`) && unquoted(truth).Type == gjson.JSON {
		r.note(fmt.Sprintf("%s looks like a list or an object, but the cells of CSV are texts; tasks.json_columns: [%[1]s] reads it as JSON", name))
	}
}
