package codetask

import "github.com/tidwall/gjson"

// References returns the first solutions of a row, as replies.
func References(row gjson.Result) (replies []string) {
	const most = 5
	for _, column := range []string{"canonical_solution", "code", "solution", "gold_standard_solution", "solutions"} {
		for _, code := range opened(row.Get(column)).Array() {
			if code.Str != "" && len(replies) < most {
				replies = append(replies, code.Str)
			}
		}
	}
	return replies
}
