package expert

var Action = actionOf
