package codetask

// These values of [Tests].TimeFactor turn the default limit of 10 s into the time limit of a data set's own checker.
const (
	kodCodeTime      = 3  // TIME_LIMIT in pipeline/run_test.sh
	evalPlusTime     = 12 // untrusted_check allows 60 s for the base inputs, and again for the added ones
	bigCodeBenchTime = 24 // TIMEOUT_LIMIT in bigcodebench/eval/utils.py
)

// appsTolerance is the relative tolerance of numpy.allclose, with which run_test of APPS compares printed numbers.
const appsTolerance = 1e-5
