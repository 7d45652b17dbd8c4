package picture

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"focus/rollout"
)

// svg matches the beginning of an SVG file: a declaration, comments and a doctype may stand before its root.
var svg = regexp.MustCompile(`^(?s)\x{FEFF}?\s*(<\?xml.*?\?>\s*|<!--.*?-->\s*|<!DOCTYPE[^>]*>\s*)*<svg[\s>]`)

// Format names the format of a picture file by its first bytes, also of one that [New] refuses. It returns ""
// for other bytes.
func Format(data []byte) string {
	has := func(at int, magic string) bool { return len(data) >= at && bytes.HasPrefix(data[at:], []byte(magic)) }
	switch {
	case has(0, "\x89PNG\r\n\x1a\n"):
		return "PNG"
	case has(0, "\xff\xd8\xff"):
		return "JPEG"
	case has(0, "GIF87a"), has(0, "GIF89a"):
		return "GIF"
	case has(0, "RIFF") && has(8, "WEBP"):
		return "WebP"
	case has(0, "BM") && has(6, "\x00\x00\x00\x00"):
		return "BMP"
	case has(0, "II*\x00"), has(0, "MM\x00*"):
		return "TIFF"
	case has(4, "ftypavif"):
		return "AVIF"
	case has(4, "ftyphei"), has(4, "ftypmif1"):
		return "HEIC"
	case svg.Match(data[:min(len(data), 1024)]):
		return "SVG"
	}
	return ""
}

// MediaType returns the media type of the bytes of a [rollout.Picture], such as image/png.
func MediaType(data []byte) string { return "image/" + strings.ToLower(Format(data)) }

// AppendURL appends the picture as a data URL. It has no character that JSON would escape.
func AppendURL(dst []byte, p rollout.Picture) ([]byte, error) {
	data, err := p.Bytes()
	if err != nil {
		return dst, err
	}
	dst = append(dst, "data:"+MediaType(data)+";base64,"...)
	return base64.StdEncoding.AppendEncode(dst, data), nil
}

// DecodeBase64 returns the bytes of a data URL or of bare base64, for [New]. It does not trust a URL's media type.
func DecodeBase64(text string) ([]byte, error) {
	if rest, ok := strings.CutPrefix(text, "data:"); ok {
		head, body, _ := strings.Cut(rest, ",")
		if !strings.HasSuffix(head, ";base64") {
			return nil, errors.New("the data URL of the picture is not in base64: it must look like data:image/png;base64,…")
		}
		text = body
	}
	// Line breaks make the text longer, so Check has the exact limit.
	if len(text) > 3*MaxBytes/2 {
		return nil, fmt.Errorf("the picture has more than %d bytes, which is the limit: make it smaller", MaxBytes)
	}
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=\r\n "))
	if err != nil {
		return nil, fmt.Errorf("the picture is not valid base64: %w", err)
	}
	return data, nil
}
