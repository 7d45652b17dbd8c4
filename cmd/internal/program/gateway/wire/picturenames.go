package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/turn/picture"
)

// This file puts names in the place of pictures in JSON that is kept, so that no base64 stays in memory.

// withStoredPictures returns the input of a Responses request in which each picture is replaced by its name in the
// session's [Pictures]. A picture that cannot be used stays, and is refused when its item is read.
func (p *parser) withStoredPictures(input gjson.Result) gjson.Result {
	if !input.IsArray() || !strings.Contains(input.Raw, `"input_image"`) {
		return input
	}
	return gjson.Parse(replacePictures(input.Raw, func(text string) string {
		if p.err != nil || p.decoded == picture.MaxInRollout || !p.showsPictures() {
			return ""
		}
		decoded, err := p.pictures.decode(text)
		if err != nil {
			return ""
		}
		p.decoded++
		return storedPrefix + decoded.SHA256
	}))
}

// withDataURLs returns an item of a [Store] in which the name of each picture is replaced by a data URL.
func (all *Pictures) withDataURLs(item string) (_ string, err error) {
	if all == nil || !strings.Contains(item, storedPrefix) {
		return item, nil
	}
	list := replacePictures("["+item+"]", func(text string) string {
		found, ok := all.stored(text)
		if !ok || err != nil {
			return ""
		}
		var url []byte
		url, err = picture.AppendURL(nil, found)
		return string(url)
	})
	return list[1 : len(list)-1], err
}

// replacePictures returns a list of Responses items in which the image_url of each picture is replaced. replace gets
// the old value. It returns a text that needs no JSON escapes, or an empty text to keep the old value.
func replacePictures(items string, replace func(string) string) string {
	var out strings.Builder
	copied := 0
	visitBlock := func(_, block gjson.Result) bool {
		keys := block.Map()
		url := keys["image_url"]
		if keys["type"].Str != "input_image" || url.Type != gjson.String {
			return true
		}
		if text := replace(url.Str); text != "" {
			out.WriteString(items[copied:url.Index])
			out.WriteString(`"` + text + `"`)
			copied = url.Index + len(url.Raw)
		}
		return true
	}
	gjson.Parse(items).ForEach(func(_, item gjson.Result) bool {
		item.ForEach(func(key, value gjson.Result) bool {
			if value.IsArray() && (key.Str == "content" || key.Str == "output") {
				value.ForEach(visitBlock)
			}
			return true
		})
		return true
	})
	out.WriteString(items[copied:])
	return out.String()
}

// hashedPrefix begins what [WithHashedFiles] writes for a file.
const hashedPrefix = "focus-file:"

// WithHashedFiles returns a valid body of any API with a hash in the place of each string that is a picture in base64,
// or any data URL. Such a body can be compared, but not sent.
func WithHashedFiles(body []byte) []byte {
	var out bytes.Buffer
	for rest := string(body); ; {
		open := strings.IndexByte(rest, '"')
		if open < 0 {
			out.WriteString(rest)
			return out.Bytes()
		}
		end := open + stringLength(rest[open:])
		out.WriteString(rest[:open])
		if text := rest[open:end]; isEncodedFile(text) {
			sum := hashOfText(text)
			out.WriteString(`"` + hashedPrefix + hex.EncodeToString(sum[:]) + `"`)
		} else {
			out.WriteString(text)
		}
		rest = rest[end:]
	}
}

// IsHashedFile reports whether a text is what [WithHashedFiles] has written for a file.
func IsHashedFile(text string) bool { return strings.HasPrefix(text, hashedPrefix) }

// isEncodedFile reports whether a quoted JSON string begins like a data URL or like a picture in base64.
func isEncodedFile(quoted string) bool {
	// So many characters of base64 hold the bytes that name a format.
	const magicLength = 32
	head := strings.ReplaceAll(quoted[1:min(len(quoted), 128)], `\/`, "/")
	if len(head) < magicLength {
		return false
	}
	if strings.HasPrefix(head, "data:") {
		return strings.Contains(head, ";base64,")
	}
	magic, err := base64.StdEncoding.DecodeString(head[:magicLength])
	return err == nil && picture.Format(magic) != ""
}
