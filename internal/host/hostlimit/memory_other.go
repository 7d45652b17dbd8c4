//go:build !darwin

package hostlimit

func installedMemory() int64 { return Unlimited }
