package dataset

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/apache/arrow/go/v17/arrow"

	"focus/rollout"
)

// ownershipRule is written to every file, so that every user of the file knows
// what loss_mask means.
const ownershipRule = "loss_mask is 1 where a token was sampled and its turn is owned by the row; " +
	"a turn is owned by the first valid row of its group that holds it"

// Metadata describes the run in each of its files. It has no time and no host,
// so that the same rows give the same bytes.
type Metadata struct {
	// RunID names the run. It is required, and can be any text. A reader refuses a shard that has another one.
	RunID rollout.RunID
	// Config is the configuration of the job as JSON.
	Config json.RawMessage
	// TokenizerSHA256 and TemplateSHA256 are in hex; empty if there is none.
	TokenizerSHA256 string
	TemplateSHA256  string
	Model           string
	// Strategy is the name of the search strategy; empty if there was none.
	Strategy string
	// StrategyParams are its parameters as JSON, with the defaults.
	StrategyParams json.RawMessage
	// Estimator is the name of the estimator; empty if none ran.
	Estimator string
	// EstimatorParams are its parameters as JSON.
	EstimatorParams json.RawMessage
	// Rules is the stamp of the rules by which focus has made the rows; 0 if it is not known. Rows with different
	// stamps can differ although their job is the same.
	Rules int
}

// Keys of the Arrow schema metadata.
const (
	keyFormat    = "focus.format"
	keyTable     = "focus.table"
	keyRun       = "focus.run_id"
	keyConfig    = "focus.config"
	keyConfigSum = "focus.config_sha256"
	keyTokenizer = "focus.tokenizer_sha256"
	keyTemplate  = "focus.template_sha256"
	keyModel     = "focus.model"
	keyEstimator = "focus.estimator"
	keyParams    = "focus.estimator_params"
	keyOwnership = "focus.ownership"
	// Files have the keys of the strategy only if there is one.
	keyStrategy       = "focus.strategy"
	keyStrategyParams = "focus.strategy_params"
	// Files have the stamp of the rules only if it is known.
	keyRules = "focus.rules"
)

func (m Metadata) validate() error {
	var errs []error
	if m.RunID == "" {
		errs = append(errs, errors.New("metadata: run id is empty"))
	}
	if len(m.Config) > 0 && !json.Valid(m.Config) {
		errs = append(errs, errors.New("metadata: config is not JSON"))
	}
	if len(m.EstimatorParams) > 0 && !json.Valid(m.EstimatorParams) {
		errs = append(errs, errors.New("metadata: estimator parameters are not JSON"))
	}
	if len(m.StrategyParams) > 0 && !json.Valid(m.StrategyParams) {
		errs = append(errs, errors.New("metadata: strategy parameters are not JSON"))
	}
	return errors.Join(errs...)
}

// schema returns the Arrow schema of a table of this run.
func (m Metadata) schema(t table, format int) *arrow.Schema {
	sum := sha256.Sum256(m.Config)
	keys := []string{
		keyFormat, keyTable, keyRun, keyConfig, keyConfigSum, keyTokenizer,
		keyTemplate, keyModel, keyEstimator, keyParams, keyOwnership,
	}
	values := []string{
		strconv.Itoa(format), string(t), string(m.RunID), string(m.Config), hex.EncodeToString(sum[:]), m.TokenizerSHA256,
		m.TemplateSHA256, m.Model, m.Estimator, string(m.EstimatorParams), ownershipRule,
	}
	if m.Strategy != "" {
		keys, values = append(keys, keyStrategy, keyStrategyParams), append(values, m.Strategy, string(m.StrategyParams))
	}
	if m.Rules != 0 {
		keys, values = append(keys, keyRules), append(values, strconv.Itoa(m.Rules))
	}
	md := arrow.NewMetadata(keys, values)
	return arrow.NewSchema(t.columns(format), &md)
}

// readMetadata checks the schema of a file and returns its metadata.
func readMetadata(s *arrow.Schema, t table) (Metadata, error) {
	md := s.Metadata()
	get := func(key string) string { v, _ := md.GetValue(key); return v }
	format := formatOf(s)
	if !readable(format) {
		return Metadata{}, fmt.Errorf("format version is %q, this focus reads %d to %d", get(keyFormat), oldestFormat, FormatVersion)
	}
	if v := get(keyTable); v != string(t) {
		return Metadata{}, fmt.Errorf("file holds %q, want %q", v, t)
	}
	if want := arrow.NewSchema(t.columns(format), nil); !s.Equal(want) {
		return Metadata{}, fmt.Errorf("columns are not those of %s, format %d", t, format)
	}
	m := Metadata{
		RunID: rollout.RunID(get(keyRun)), Config: raw(get(keyConfig)),
		TokenizerSHA256: get(keyTokenizer), TemplateSHA256: get(keyTemplate), Model: get(keyModel),
		Strategy: get(keyStrategy), StrategyParams: raw(get(keyStrategyParams)),
		Estimator: get(keyEstimator), EstimatorParams: raw(get(keyParams)),
	}
	m.Rules, _ = strconv.Atoi(get(keyRules)) // a file without the key has the stamp 0
	if sum := sha256.Sum256(m.Config); get(keyConfigSum) != hex.EncodeToString(sum[:]) {
		return Metadata{}, errors.New("the hash of the config is wrong")
	}
	return m, nil
}

// formatOf returns the format in the metadata of a file, or 0.
func formatOf(s *arrow.Schema) int {
	v, _ := s.Metadata().GetValue(keyFormat)
	n, err := strconv.Atoi(v)
	if err != nil {
		return 0
	}
	return n
}

func raw(s string) json.RawMessage {
	if s == "" {
		return nil
	}
	return json.RawMessage(s)
}

// sameRun reports whether two files can belong to one run. A training goes on under new rules, which can change the
// defaults of the search and the estimator. So these are compared only between files with the same stamp.
func (m Metadata) sameRun(o Metadata) bool {
	sameJob := m.RunID == o.RunID && bytes.Equal(m.Config, o.Config) && m.Model == o.Model &&
		m.TokenizerSHA256 == o.TokenizerSHA256 && m.TemplateSHA256 == o.TemplateSHA256
	sameMethods := m.Strategy == o.Strategy && bytes.Equal(m.StrategyParams, o.StrategyParams) &&
		m.Estimator == o.Estimator && bytes.Equal(m.EstimatorParams, o.EstimatorParams)
	return sameJob && (sameMethods || m.Rules != o.Rules)
}
