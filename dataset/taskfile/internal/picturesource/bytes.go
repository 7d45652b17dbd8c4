package picturesource

import (
	"bytes"
	"encoding/base64"
	"image"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"focus/internal/turn/picture"
)

// IsPicture reports whether bytes begin like an image file. Valid UTF-8 never counts, because an SVG file can also be
// meant as source code.
func IsPicture(data []byte) bool { return picture.Format(data) != "" && !utf8.Valid(data) }

// Pixels returns the width times the height that the header of an image file states, or 0.
func Pixels(data []byte) int {
	head, _, err := image.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return 0
	}
	return head.Width * head.Height
}

// AppendURL appends the bytes of an image as a data URL in quotes. Bytes that are no image become [UnknownBytes],
// unless they are empty.
func AppendURL(dst, data []byte) []byte {
	if len(data) == 0 {
		return append(dst, `"data:image;base64,"`...)
	}
	if !IsPicture(data) {
		return append(dst, `"`+UnknownBytes+`"`...)
	}
	dst = append(dst, `"data:`+picture.MediaType(data)+";base64,"...)
	return append(base64.StdEncoding.AppendEncode(dst, data), '"')
}

// printedPicture matches the beginning of a picture's bytes as Python prints them.
var printedPicture = regexp.MustCompile(`\bb['"](\\x89PNG|\\xff\\xd8\\xff|GIF8|RIFF|BM|II\*|MM\\x00\*)`)

// WithURLs replaces each picture that Python has printed, such as b'\x89PNG…', by a data URL in quotes. The CSV
// files of pandas and Hugging Face datasets have such texts.
func WithURLs(text string) string {
	if !strings.Contains(text, `\x`) {
		return text
	}
	var out []byte
	for {
		at := printedPicture.FindStringIndex(text)
		if at == nil {
			return string(out) + text
		}
		out = append(out, text[:at[0]]...)
		var data []byte
		data, text = unescape(text[at[0]+2:], text[at[0]+1])
		out = AppendURL(out, data)
	}
}

// unescape reads bytes up to their closing quote, and returns the text after it.
func unescape(text string, quote byte) (data []byte, rest string) {
	for text != "" && text[0] != quote {
		value, _, tail, err := strconv.UnquoteChar(text, quote)
		if err != nil {
			break
		}
		data = append(data, byte(value))
		text = tail
	}
	return data, strings.TrimPrefix(text, string(quote))
}
