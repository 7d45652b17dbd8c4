package server

// Folder returns the folder from which [Open] has read the tokenizer and the chat template.
func (p *Policy) Folder() string { return p.cfg.Folder }
