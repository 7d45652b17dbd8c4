//go:build !linux

package sandbox

import "errors"

func filter() ([]byte, error) { return nil, errors.New("only Linux has seccomp") }
