package taskfile

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"focus/dataset/taskfile/internal/locate"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/dataset/taskfile/internal/spool"
)

// blocksInFlight is how many blocks of rows the reading of files may be ahead of the indexer.
const blocksInFlight = 32

// bytesInFlight limits the total size of the blocks that are read but not yet stored, because a row with images is a
// block of megabytes.
const bytesInFlight = 8 << 20

// errEnough ends the reading after Count rows.
var errEnough = errors.New("enough rows")

// batch is a block of rows on its way from a file to the index.
type batch struct {
	spool.Block
	file *file
	// weight is the number of bytes that this batch counts against bytesInFlight.
	weight int64
}

// loader reads the files of a set.
type loader struct {
	set *Set
	// toIndex has the batches that were read and wait for the indexer. free has the batches whose memory can be used
	// again.
	toIndex, free chan *batch
	inFlight      *semaphore.Weighted
	// rowsRead counts the rows read so far, including the rows that the offset skips.
	rowsRead int
}

// load copies the rows into the set. Three goroutines decode, index and store them.
func (s *Set) load(ctx context.Context) error {
	l := &loader{set: s, toIndex: make(chan *batch, blocksInFlight), free: make(chan *batch, 2*blocksInFlight)}
	l.inFlight = semaphore.NewWeighted(bytesInFlight)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer close(l.toIndex)
		if err := l.readAll(ctx); !errors.Is(err, errEnough) {
			return err
		}
		return nil
	})
	indexed := make(chan *batch, blocksInFlight)
	g.Go(func() error {
		defer close(indexed)
		x := newIndexer(s)
		for b := range l.toIndex {
			if err := x.add(b); err != nil {
				return err
			}
			if err := send(ctx, indexed, b); err != nil {
				return err
			}
		}
		x.finish()
		return nil
	})
	g.Go(func() error {
		for b := range indexed {
			if err := s.rows.Append(&b.Block); err != nil {
				return err
			}
			l.inFlight.Release(b.weight)
			b.weight = 0
			select {
			case l.free <- b:
			default:
			}
		}
		return nil
	})
	return g.Wait()
}

func (l *loader) readAll(ctx context.Context) error {
	c := l.set.config
	var files []*file
	for _, path := range c.Paths {
		found, err := l.find(ctx, path)
		if err != nil {
			return err
		}
		files = append(files, found...)
	}
	for _, f := range files {
		read := l.read
		if f.folder {
			read = l.readFolder
		}
		if err := read(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// find returns the files or task folders that a path stands for.
func (l *loader) find(ctx context.Context, path string) (files []*file, err error) {
	c := l.set.config
	if c.Terminal {
		files, err = c.folders(path)
		if err != nil || files != nil {
			return files, err
		}
	}
	query := locate.Query{Subset: c.Subset, Split: c.Split, Notice: c.Notice, Warnings: c.Warnings, Note: l.set.notes.about(path)}
	names, family, err := query.Files(ctx, path)
	if err != nil {
		return nil, cmp.Or(needsTerminal(path), err)
	}
	for _, name := range names {
		f := &file{path: name, family: family}
		if name == path {
			// The path is one file, so the split can only name a list in it, as in {"train": […]}.
			f.key = c.Split
		}
		files = append(files, f)
	}
	return files, nil
}

func (l *loader) read(ctx context.Context, f *file) error {
	c := l.set.config
	b := l.newBatch(f)
	before := l.rowsRead
	err := rowfile.Reader{
		Note:           l.set.notes.about(f.path),
		Mistake:        func(text string) { l.set.notes.addMistake(f.path, Mistake{Kind: text}) },
		Expected:       among(c.expected()),
		IsJSON:         among(c.JSONColumns),
		IsPrompt:       among(heads(c.promptColumns())),
		IsTruth:        among(candidates(c.Columns.Truth, usual.truth)),
		Header:         c.Header,
		PromptOptional: c.PromptOptional && c.Columns.Prompt == "",
		Quotes:         c.Quotes,
		Key:            f.key,
		Base64:         c.archiveColumn(),
		Pictures:       !c.IgnoreMedia,
		Use: func(r rowfile.Row) error {
			l.rowsRead++
			if l.rowsRead <= c.Offset {
				return ctx.Err()
			}
			b.Add(c.unpacked(r))
			if l.rowsRead-c.Offset == c.Count {
				return errEnough
			}
			if !b.Full() {
				return nil
			}
			full := b
			b = l.newBatch(f)
			// A block counts for at most half of the limit, so that the next block can be read while a large one is
			// stored.
			full.weight = min(int64(len(r.Text)), bytesInFlight/2)
			if err := l.inFlight.Acquire(ctx, full.weight); err != nil {
				return err
			}
			return send(ctx, l.toIndex, full)
		},
	}.Read(f.path)
	if l.rowsRead == before {
		l.set.notes.add(f.path, "the file has no rows")
	}
	// Send the last batch even after an error, because errEnough only says that enough rows were read.
	return cmp.Or(send(ctx, l.toIndex, b), err)
}

func (l *loader) newBatch(f *file) *batch {
	select {
	case b := <-l.free:
		b.Reset()
		b.file = f
		return b
	default:
		return &batch{file: f}
	}
}

func send(ctx context.Context, to chan<- *batch, b *batch) error {
	select {
	case to <- b:
	case <-ctx.Done():
	}
	return ctx.Err()
}
