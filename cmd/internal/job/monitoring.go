package job

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"

	"github.com/tidwall/gjson"
)

// LogFormat says how a command writes to standard error. Empty means [LogText].
type LogFormat string

// The formats of a log.
const (
	LogText LogFormat = "text"
	LogJSON LogFormat = "json"
)

// Validate refuses an unknown format.
func (f LogFormat) Validate() error {
	if f != "" && f != LogText && f != LogJSON {
		return fmt.Errorf("%q is neither text nor json", string(f))
	}
	return nil
}

// LogFormatOf returns run.log_format even of a job with mistakes, so that their report has that format. It does not
// read a pipe, which can be read only once. It returns "" for a file that is no YAML.
func LogFormatOf(r *Registry, file string, set []string) LogFormat {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		file = os.DevNull // the overrides can still name a format
	}
	name, text, err := Read(file)
	if err != nil {
		return ""
	}
	doc, err := r.document(name, text, set)
	if err != nil {
		return ""
	}
	keys, err := doc.JSON()
	if err != nil {
		return ""
	}
	return LogFormat(gjson.GetBytes(keys, "run.log_format").String())
}

// CheckMetricsAddress refuses an address without a port. Empty is no address.
func CheckMetricsAddress(address string) error {
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("%q is no host:port: write 127.0.0.1:9464 for this machine alone, or :9464 for all", address)
	}
	return nil
}

func (r Run) checkMonitoring() error {
	var errs []error
	if err := CheckMetricsAddress(r.Metrics); err != nil {
		errs = append(errs, fmt.Errorf("run.metrics: %w", err))
	}
	if err := r.LogFormat.Validate(); err != nil {
		errs = append(errs, fmt.Errorf("run.log_format: %w", err))
	}
	return errors.Join(errs...)
}
