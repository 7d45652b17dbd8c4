package wire

// KeepAlive does what the timer does.
func (a *Answer) KeepAlive() { a.tick() }
