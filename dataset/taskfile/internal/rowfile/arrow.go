package rowfile

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/arrio"
	"github.com/apache/arrow-go/v18/arrow/ipc"
)

func (r Reader) arrowStream(in io.Reader) error {
	batches, err := ipc.NewReader(in)
	if err != nil {
		return unreadable(err)
	}
	defer batches.Release()
	return r.arrowBatches(batches)
}

func (r Reader) arrowFile(f *os.File) error {
	batches, err := ipc.NewFileReader(f)
	if err != nil {
		return unreadable(err)
	}
	return errors.Join(r.arrowBatches(batches), batches.Close())
}

func (r Reader) arrowBatches(batches arrio.Reader) error {
	w := r.batchWriter()
	for {
		b, err := batches.Read()
		if err == io.EOF { // only a plain EOF is the end: a wrapped one comes from the middle of a batch
			return nil
		}
		if err != nil {
			return unreadable(err)
		}
		if err := w.write(b.Schema().Fields(), b.Columns(), int(b.NumRows())); err != nil {
			return err
		}
	}
}

var errLongRow = fmt.Errorf("longer than %d MiB: remove or shorten it", maxRow>>20)

// batchWriter turns the rows of Arrow record batches into JSON.
type batchWriter struct {
	use  func(Row) error
	note func(string)
	// jsonLeaves says for each column of a Parquet file whether its texts are JSON.
	jsonLeaves []bool
	base64     string
	// pictureLeaves records which columns of bytes have had an image so far. See [encoders].
	pictureLeaves map[int]bool
	rows          int
	buf           []byte
}

func (r Reader) batchWriter() *batchWriter {
	w := &batchWriter{use: r.Use, note: r.Note, base64: r.Base64}
	if r.Pictures {
		w.pictureLeaves = map[int]bool{}
	}
	return w
}

func (w *batchWriter) write(fields []arrow.Field, columns []arrow.Array, rows int) error {
	if w.rows == 0 {
		noteTypes(fields, w.note)
	}
	e := &encoders{jsonLeaves: w.jsonLeaves, base64: w.base64, pictureLeaves: w.pictureLeaves}
	object := e.object(fields, columns)
	for i := range rows {
		w.rows++
		w.buf = object(w.buf[:0], i)
		if e.tooLong || len(w.buf) > maxRow {
			return fmt.Errorf("row %d is %w", w.rows, errLongRow)
		}
		if err := w.use(Row{Columnar, w.rows, w.buf}); err != nil {
			return err
		}
	}
	return nil
}
