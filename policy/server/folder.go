package server

// Folder returns the folder from which [Open] has read the tokenizer and the chat template. It is
// empty for those of the embedded model.
func (p *Policy) Folder() string { return p.cfg.Folder }
