package wording

// Language is a way to write a job.
type Language int

// The languages. Go is that of [focus/agent/batch.Job].
const (
	JobFile Language = iota
	Python
	Go
)

// Say returns a text with the keys of a job file in this language. For Python, the text must not quote the model or an
// error. For Go, it can be a whole error: only known keys change, and nothing in a path or between double quotes.
func (l Language) Say(text string) string {
	switch l {
	case Python:
		return inPython(text)
	case Go:
		return inGo(text)
	}
	return text
}
