package secret

import (
	"strings"

	"focus/internal/text/lazyregexp"
)

var (
	camelCase = lazyregexp.New(`([a-z])([A-Z])`)
	// sureName always names a secret. likelyName can also name a column, a token of the model or a word of a game.
	sureName   = lazyregexp.New(`(passw(or)?d|passphrase|authorization|(api|access|secret|private|subscription|license)_?key|(api|access|auth|bearer|refresh|session|hf)_?token|(api|app|client)_?secret)s?$`)
	likelyName = lazyregexp.New(`(^|_)(key|token|secrets?|auth|bearer|jwt|pass|pwd?|sig|signature|cookies?|credentials?)$`)
	// plainName matches those likely names that are known to be no secret, such as answer_key and eos_token.
	plainName = lazyregexp.New(`(^|_)(answer|prompt|question|response|label|truth|solution|input|output|target|text|reward|score|sort|cache|eos|bos|pad|unk|sep|stop|start|end|think)_(key|token)$`)
	// plainValue is short, a path, a marker or a few words. column is the name of a column.
	plainValue = lazyregexp.New(`^(.{0,5}$|[./~<\[$]|[\pL ]* [\pL ]*$)`)
	column     = lazyregexp.New(`^[a-z]{1,11}([_.][a-z]{1,11})*$`)

	// userinfo matches what stands before the @ of a URL, also if a password has a / that is not escaped.
	userinfo = lazyregexp.New(`://([^\s/?#"]+|[^\s/:"\[]+:\d*[^\s\d/?",][^\s",]*)@`)
	// login matches the user and password of curl and similar programs.
	login = lazyregexp.New(`(?:^|\s)(?:-u|--user)[ =]['"]?[^\s:]+:([^\s'"]+)`)
	// issued matches keys that show by their form what they are.
	issued = lazyregexp.New(`\b((?:sk-|ghp_|github_pat_|xox[bp]-|AIza)[\w-]{20,}|hf_[[:alnum:]]{30,})`)
	bearer = lazyregexp.New(`\bBearer ([\w.~+/=-]{8,})`)
	// label matches `name=`, `name: ` and `--name `, and labelled the value after it.
	label    = lazyregexp.New(`([\w-]+)\\?["']?(?:=|: ?)|(?:^|\s)--?([\w-]+) +`)
	labelled = lazyregexp.New(`^(?:\\?"([^"\\]+)\\?"|'([^']+)'|(?:(?:Bearer|Basic|[Tt]oken) )?([^\s"'&,;\\-][^\s"'&,;\\]*))`)
	sentence = lazyregexp.New(`^[a-z]+[,;:]? [a-z]+\b`)
)

// snake writes X-Api-Key and apiKey as x_api_key and api_key.
func snake(name string) string {
	return strings.ToLower(strings.ReplaceAll(camelCase.ReplaceAllString(name, "${1}_$2"), "-", "_"))
}

// isSecret reports whether a value with this name is a password or a key.
func isSecret(name, value string) bool {
	name = snake(name)
	switch {
	case value == "" || value == Mask:
		return false
	case sureName.MatchString(name):
		return true
	case strings.HasSuffix(name, "key") && column.MatchString(value):
		return false
	}
	return likelyName.MatchString(name) && !plainName.MatchString(name) && !plainValue.MatchString(value)
}

// inText returns a text with the secrets in it masked, and these secrets.
func inText(text string) (masked string, found []string) {
	text, byForm := maskByForm(text)
	text, byLabel := maskByLabel(text)
	return text, append(byForm, byLabel...)
}

// maskByForm masks the secrets that need no name to be recognized, as in http://me:password@host.
func maskByForm(text string) (masked string, found []string) {
	for _, form := range []*lazyregexp.Regexp{userinfo, login, issued, bearer} {
		text = form.ReplaceAllStringFunc(text, func(match string) string {
			at := form.FindStringSubmatchIndex(match)
			value := match[at[2]:at[3]]
			if _, password, ok := strings.Cut(value, ":"); ok && form == userinfo {
				// A server can repeat the header Authorization in an error, where the password is in base64.
				found = append(found, password, basicAuth(value))
			} else {
				found = append(found, value)
			}
			return match[:at[2]] + Mask + match[at[3]:]
		})
	}
	return text, found
}

// maskByLabel masks the secrets that follow a name, as in api_key=abc and --token abc.
func maskByLabel(text string) (masked string, found []string) {
	var b strings.Builder
	for at := label.FindStringSubmatchIndex(text); at != nil; at = label.FindStringSubmatchIndex(text) {
		from, to := group(at)
		name := text[from:to]
		inQuery := from > 0 && strings.Contains("?&", text[from-1:from])
		b.WriteString(text[:at[1]])
		text = text[at[1]:]
		if !sureName.MatchString(snake(name)) && !likelyName.MatchString(snake(name)) {
			continue
		}
		from, to = group(labelled.FindStringSubmatchIndex(text))
		// An error such as "api_key: unknown key" goes on with a sentence, not with a value.
		prose := from == 0 && strings.HasSuffix(b.String(), ": ") && sentence.MatchString(text)
		if to > 0 && !prose && (inQuery || isSecret(name, text[from:to])) {
			b.WriteString(text[:from] + Mask)
			found = append(found, text[from:to])
			text = text[to:]
		}
	}
	return b.String() + text, found
}

// group returns the place of the first group of a match that took part in it, or 0, 0.
func group(at []int) (from, to int) {
	for i := 2; i < len(at); i += 2 {
		if at[i] >= 0 {
			return at[i], at[i+1]
		}
	}
	return 0, 0
}
