package summary

// Draft is a transcript that is shortened step by step until its request fits. The parts that stay in the conversation
// after the fold are cut first, because the notes need not repeat them.
type Draft struct {
	replaced, staying []string
	// replacedSize and stayingSize are the bytes that these parts may have.
	replacedSize, stayingSize int
	text                      string
}

// NewDraft returns the whole transcript.
func NewDraft(parts []string) *Draft {
	text := Join(parts)
	return &Draft{replaced: parts, replacedSize: len(text), text: text}
}

// SetStaying says that the last n parts stay after the fold. It may be called once, before the first cut.
func (d *Draft) SetStaying(n int) {
	at := len(d.replaced) - n
	d.staying = d.replaced[at:]
	d.replaced = d.replaced[:at]
	for _, p := range d.staying {
		d.stayingSize += len(p)
	}
	d.replacedSize -= d.stayingSize
}

// Text returns the transcript, with a mark where text is missing.
func (d *Draft) Text() string { return d.text }

// Size returns the bytes that the transcript may have. Marks can make it a little longer.
func (d *Draft) Size() int { return d.replacedSize + d.stayingSize }

// HasStayingText reports whether [Draft.Shrink] would cut only parts that stay.
func (d *Draft) HasStayingText() bool { return d.stayingSize > 0 }

// Shrink cuts the transcript towards a size. If it cuts parts that stay, it cuts nothing else: their bytes can have
// many more tokens than the others, so the caller must count the tokens again first.
func (d *Draft) Shrink(size int) {
	var replaced string
	if d.HasStayingText() {
		d.stayingSize = max(0, size-d.replacedSize)
		replaced = Join(d.replaced)
	} else {
		d.replacedSize = size
		replaced = Shorten(d.replaced, size)
	}
	d.text = replaced
	if len(d.staying) > 0 {
		d.text = Join([]string{replaced, Shorten(d.staying, d.stayingSize)})
	}
}
