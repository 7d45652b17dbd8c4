package wire

import (
	"crypto/sha256"
	"slices"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// This file follows chat_completion_content_part_image_param.py and response_input_image_param.py of openai 3.69.1,
// and image_block_param.py of anthropic 2.22.0.

// These are the names under which pictures are counted and refused. player.ignore_fields can list each of them.
const (
	// PictureField stands for all pictures.
	PictureField = "image"
	// PictureDataField is a picture whose bytes cannot be used.
	PictureDataField = "image.data"

	pictureURLField   = "image.url"
	pictureFileField  = "image.file_id"
	picturePlaceField = "image.role"
)

// Pictures has the pictures that one session was sent. A program repeats them in each request, and each is decoded
// once. It is safe for concurrent use.
type Pictures struct {
	// AreShown reports whether the model takes pictures. It is asked only about a request that has one.
	AreShown func() bool

	mu sync.Mutex
	// byText has each picture by the hash of the base64 text that it came as. byHash has each picture by the hash of
	// its bytes.
	byText map[[sha256.Size]byte]rollout.Picture
	byHash map[string]rollout.Picture
}

// decode returns the picture of a data URL or of bare base64.
func (all *Pictures) decode(text string) (rollout.Picture, error) {
	key := hashOfText(text)
	all.mu.Lock()
	known, ok := all.byText[key]
	all.mu.Unlock()
	if ok {
		return known, nil
	}
	data, err := picture.DecodeBase64(text)
	if err != nil {
		return rollout.Picture{}, err
	}
	decoded, err := picture.New(data)
	if err != nil {
		return rollout.Picture{}, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byText == nil {
		all.byText = map[[sha256.Size]byte]rollout.Picture{}
		all.byHash = map[string]rollout.Picture{}
	}
	// All messages with this picture share one file object. So the bytes leave the memory as soon as the run has stored
	// the picture for any of them.
	if _, ok := all.byHash[decoded.SHA256]; !ok {
		all.byHash[decoded.SHA256] = decoded
	}
	all.byText[key] = all.byHash[decoded.SHA256]
	return all.byText[key], nil
}

// hashOfText returns the SHA-256 of a text. It hashes piece by piece, to avoid a copy of a text that can have
// megabytes.
func hashOfText(text string) [sha256.Size]byte {
	h := sha256.New()
	var piece [4096]byte
	for text != "" {
		n := copy(piece[:], text)
		h.Write(piece[:n])
		text = text[n:]
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// storedPrefix begins the name of a picture in the items of a [Store]. The picture's hash follows it.
const storedPrefix = "focus-picture:"

// stored returns the picture that a text in an item of a [Store] stands for.
func (all *Pictures) stored(text string) (rollout.Picture, bool) {
	hash, isName := strings.CutPrefix(text, storedPrefix)
	if !isName {
		return rollout.Picture{}, false
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	found, ok := all.byHash[hash]
	return found, ok
}

// showsPictures reports whether the pictures of the request reach the model.
func (p *parser) showsPictures() bool {
	return p.pictures != nil && !slices.Contains(p.ignoredFields, PictureField) && p.pictures.AreShown()
}

func isPictureKind(kind string) bool {
	return kind == "image_url" || kind == "input_image" || kind == "image"
}

// readPicture returns the picture of a block. If the block has no picture that can be used, it refuses the request or
// counts the picture as ignored, and returns false.
func (p *parser) readPicture(b fields) (_ rollout.Picture, ok bool) {
	text, fileID := b["image_url"], b["file_id"]
	switch source := b["source"]; {
	case text.IsObject():
		text = text.Get("url")
	case source.IsObject():
		keys := source.Map()
		text = keys["data"]
		fileID = keys["file_id"]
		if keys["type"].Str == "url" {
			text = keys["url"]
		}
	}
	if found, ok := p.pictures.stored(text.Str); ok {
		return found, true
	}
	switch {
	case text.Str == "" && fileID.Str != "":
		p.omitPicture(pictureFileField, "focus keeps no files: send the picture in base64")
	case text.Str == "":
		p.omitPicture(PictureDataField, "the block has no picture: send it in base64")
	case isAddress(text.Str):
		p.omitPicture(pictureURLField, "focus fetches nothing for a program: send the picture in base64")
	case p.decoded == picture.MaxInRollout:
		// The work of decoding has a limit. [Request.CheckPictureCount] refuses the request.
		return rollout.Picture{}, true
	default:
		decoded, err := p.pictures.decode(text.Str)
		if err == nil {
			p.decoded++
			return decoded, true
		}
		p.omitPicture(PictureDataField, err.Error())
	}
	return rollout.Picture{}, false
}

// isAddress reports whether a text is a URL other than a data URL. Base64 has no colon.
func isAddress(text string) bool {
	return !strings.HasPrefix(text, "data:") && strings.Contains(text[:min(len(text), 32)], ":")
}

// omitPicture refuses a request because of a picture that the model cannot be shown. If player.ignore_fields lists the
// name, it only counts the picture.
func (p *parser) omitPicture(name, why string) {
	if slices.Contains(p.ignoredFields, name) {
		p.ignore(name)
		return
	}
	if p.err == nil {
		p.refuse("%s. If the model does as well without such a picture, add %q to player.ignore_fields", why, name)
		p.err.Name = name
	}
}

// CheckPictureCount refuses a history with more than [picture.MaxInRollout] pictures.
func (r *Request) CheckPictureCount() error {
	count := 0
	for _, m := range r.Messages {
		count += len(m.Pictures)
		if count > picture.MaxInRollout || slices.ContainsFunc(m.Pictures, isUndecoded) {
			// Unlike the context length, this limit comes from focus and not from the model. So the rollout is not
			// scored, and the model does not learn the limit.
			err := Errorf(BadRequest, "the request has %v: let the program drop old ones", picture.ErrTooMany)
			err.Name = "image.count"
			return err
		}
	}
	return nil
}

func isUndecoded(p rollout.PlacedPicture) bool { return p.SHA256 == "" }

// parts reads a string or a list of blocks as the content of a message that is no reply.
func (p *parser) parts(name string, v gjson.Result) rollout.Message {
	if !v.IsArray() {
		return rollout.Message{Content: p.text(name, v)}
	}
	var all content
	p.each(name, v, func(b fields) { p.addBlock(&all, b) })
	return all.message()
}

func (p *parser) addBlock(to *content, b fields) {
	if !isPictureKind(b["type"].Str) || !p.showsPictures() {
		to.addText(p.block(b))
		return
	}
	if found, ok := p.readPicture(b); ok {
		to.addPicture(found)
		return
	}
	to.addText(omitted(PictureField))
}

// content collects the blocks of one message. A newline stands between two texts. No newline stands beside a picture,
// as in the chat templates of vision-language models, so a task gives the same prompt with a program as without one.
type content struct {
	texts    []string
	length   int
	pictures []rollout.PlacedPicture
	// afterText says that the last block is a text.
	afterText bool
}

func (c *content) addText(text string) {
	if text == "" {
		return
	}
	if c.afterText {
		c.texts = append(c.texts, "\n")
		c.length++
	}
	c.texts = append(c.texts, text)
	c.length += len(text)
	c.afterText = true
}

func (c *content) addPicture(p rollout.Picture) {
	c.pictures = append(c.pictures, rollout.PlacedPicture{Picture: p, At: c.length})
	c.afterText = false
}

func (c *content) message() rollout.Message {
	return rollout.Message{Content: strings.Join(c.texts, ""), Pictures: c.pictures}
}

func isEmpty(m rollout.Message) bool { return m.Content == "" && len(m.Pictures) == 0 }
