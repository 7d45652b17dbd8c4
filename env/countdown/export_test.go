package countdown

type Truth = truth

var Check = checkAnswer
