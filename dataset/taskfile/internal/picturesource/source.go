// Package picturesource tells from a text in a row where the bytes of a picture are, and gets them: from the text
// itself, from a file, or from an address. It decodes no pixels.
package picturesource

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/turn/picture"
)

// Kind says where the bytes of a picture are.
type Kind byte

const (
	// Base64 is an image that the row has as a data URL or as bare base64.
	Base64 Kind = iota
	// Raw is an image whose text in the row is the file itself, as for SVG.
	Raw
	// File is an image that the row names by a path.
	File
	// Address is an image that the row names by an http or https URL.
	Address
)

// Source is a picture as a row gives it: as bytes, a path or an address. It is not safe for concurrent use.
type Source struct {
	Kind Kind
	// Text is the value in the row. Folder is where a relative path begins.
	Text, Folder string

	data []byte
}

// UnknownBytes is the data URL that stands for bytes that are no image, in a column that has images.
const UnknownBytes = "data:application/octet-stream;base64,"

// maxPath is the length of the longest text that is taken for a path.
const maxPath = 4096

var extensions = []string{".png", ".jpg", ".jpeg", ".jfif", ".gif", ".webp", ".bmp", ".tif", ".tiff", ".svg", ".avif", ".heic"}

// Of returns the [Source] for a text that is known to stand for a picture.
func Of(text, folder string) *Source {
	s := &Source{Kind: File, Text: text, Folder: folder}
	switch {
	case strings.HasPrefix(text, "data:") || IsBase64(text):
		s.Kind = Base64
	case IsAddress(text):
		s.Kind = Address
	case IsSVG(text):
		s.Kind = Raw
	}
	return s
}

// IsBase64 reports whether a whole text is a picture in a data URL or in bare base64.
func IsBase64(text string) bool {
	// 24 characters of base64 are 18 bytes, which is enough to recognise every image format.
	const head = 24
	body := text
	if strings.HasPrefix(text, "data:") {
		_, body, _ = strings.Cut(text, ",")
	}
	isPicture := strings.HasPrefix(text, "data:image") || text == UnknownBytes
	if !isPicture && len(body) >= head && !strings.Contains(body[:head], " ") {
		first, err := base64.StdEncoding.DecodeString(body[:head])
		isPicture = err == nil && picture.Format(first) != ""
	}
	// A text with spaces is no image: a question can begin with a data URL, and go on with words.
	return isPicture && !strings.Contains(strings.TrimSpace(body), " ")
}

// IsAddress reports whether a text begins like an http or https URL.
func IsAddress(text string) bool {
	return strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://")
}

// IsSVG reports whether a text is an SVG file.
func IsSVG(text string) bool {
	return strings.HasPrefix(text, "<") && picture.Format([]byte(text[:min(len(text), 1024)])) == "SVG"
}

// HasExtension reports whether a text is a path or an address that ends like the name of a picture file.
func HasExtension(text string) bool {
	if len(text) > maxPath {
		return false
	}
	if IsAddress(text) {
		text, _, _ = strings.Cut(text, "?")
	}
	const longest = len(".jpeg")
	extension := filepath.Ext(strings.TrimSpace(text))
	return len(extension) <= longest && slices.Contains(extensions, strings.ToLower(extension)) && !strings.Contains(text, "\n")
}

// Embedded reports whether the row itself has the bytes of the picture.
func (s *Source) Embedded() bool { return s.Kind == Base64 || s.Kind == Raw }

// Exists reports whether the picture is given as the path of an existing file.
func (s *Source) Exists() bool {
	if s.Kind != File {
		return false
	}
	info, err := os.Stat(s.path())
	return err == nil && info.Mode().IsRegular()
}

func (s *Source) path() string {
	path := s.writtenPath()
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(s.Folder, path)
}

// writtenPath returns the path as the row has it, which can be relative.
func (s *Source) writtenPath() string {
	path, isURL := strings.CutPrefix(strings.TrimSpace(s.Text), "file://")
	if unescaped, err := url.PathUnescape(path); isURL && err == nil {
		path = unescaped
	}
	// A table that was made on Windows has paths with backslashes, such as images\1.png.
	return filepath.FromSlash(strings.ReplaceAll(path, `\`, "/"))
}

// Bytes returns the bytes of the picture's file, and keeps them. An address needs [Source.Download] first.
func (s *Source) Bytes() (_ []byte, err error) {
	switch {
	case s.data != nil:
	case s.Text == UnknownBytes:
		err = picture.ErrUnknown // the URL leaves the bytes out, so they would pass for an empty file
	case s.Kind == Base64:
		s.data, err = picture.DecodeBase64(s.Text)
	case s.Kind == Raw:
		s.data = []byte(s.Text)
	case s.Kind == File:
		s.data, err = s.readFile()
	default:
		err = errors.New("the image is at an address, which focus does not fetch by itself: set tasks.download_pictures: true")
	}
	return s.data, err
}

// Identity returns a text that is equal for pictures with the same bytes. For an address, or for a picture that cannot
// be read, it is the value in the row.
func (s *Source) Identity() string {
	data, err := s.Bytes()
	if err != nil {
		return s.Text
	}
	sum := sha256.Sum256(data)
	return "sha256:" + hex.EncodeToString(sum[:])
}

func (s *Source) readFile() (_ []byte, err error) {
	// Accept only a regular file. That also keeps a pipe from being opened, which would wait for ever.
	if !s.Exists() {
		advice := "put it there, or correct the path"
		if !filepath.IsAbs(s.writtenPath()) {
			advice += ", which begins at the folder of the task file unless tasks.picture_folder names another"
		}
		return nil, fmt.Errorf("there is no file %.300q: %s", s.path(), advice)
	}
	f, err := os.Open(s.path())
	if err != nil {
		return nil, fmt.Errorf("%w: make the file readable", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return readBounded(f)
}

var errLarge = fmt.Errorf("the image has more than %d bytes, which is the limit: make it smaller", picture.MaxBytes)

func readBounded(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, picture.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > picture.MaxBytes {
		return nil, errLarge
	}
	return data, nil
}
