package chatapi

import "focus/internal/text/lazyregexp"

var (
	// windowFull matches a whole answer, because some APIs say it only in the code of their error.
	windowFull = lazyregexp.New(`(?i)context[ _](length|size|window|limit)|maximum (allowed|model|prompt) length|(prompt|input) is too long|input token count|inputs. (tokens \+|must have less than)`)
	// promptTooLong has looser wordings. They count only in the message, because the rest can repeat the request.
	promptTooLong = lazyregexp.New(`(?i)prompt (too long|exceeds max)|prompt token count .*exceeds|reduce the length of the messages|` +
		`(maximum allowed|range of) input length|exceeded model token limit|token limit exceeded|too many tokens`)
	// overQuota matches a limit on the use of an account, which can have the same words as one on a prompt.
	overQuota = lazyregexp.New(`(?i)rate[ _-]?limit|throttl|too many requests|service unavailable|quota|please wait|` +
		`per (second|min|hour|day|month)|\b(hourly|daily|weekly|monthly|TPM|TPD)\b`)
)

// saysFull reports whether a refusal says that the conversation does not fit the window. Such a rollout is scored. So
// "Too many tokens, please wait before trying again" must not count: no reply could have avoided it.
func saysFull(answer []byte, message string) bool {
	if overQuota.MatchString(message) {
		return false
	}
	return windowFull.Match(answer) || promptTooLong.MatchString(message)
}
