package picture_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

// files returns the pictures that testdata/make.py wrote, by name.
func files(t testing.TB) map[string][]byte {
	entries, err := os.ReadDir("testdata")
	require.NoError(t, err)
	all := map[string][]byte{}
	for _, e := range entries {
		if e.IsDir() || e.Name() == "make.py" {
			continue
		}
		all[e.Name()], err = os.ReadFile(filepath.Join("testdata", e.Name()))
		require.NoError(t, err)
	}
	return all
}

func bytesOf(t testing.TB, p rollout.Picture) []byte {
	data, err := p.Bytes()
	require.NoError(t, err)
	return data
}

func TestPicturesBecomeWhatPillowShows(t *testing.T) {
	all := files(t)
	require.Len(t, all, 100)
	for name, data := range all {
		if strings.HasSuffix(name, ".want.png") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			p, err := picture.New(data)
			if strings.HasPrefix(name, "unknown") {
				require.ErrorContains(t, err, "which focus does not decode: convert it to PNG")
				return
			}
			require.NoError(t, err)
			stored := bytesOf(t, p)
			require.Equal(t, fmt.Sprintf("%x", sha256.Sum256(stored)), p.SHA256)
			again, err := picture.New(stored)
			require.NoError(t, err)
			require.Equal(t, p.SHA256, again.SHA256, "a picture that enters again stays the same")
			if strings.HasPrefix(name, "same") {
				require.Equal(t, data, stored)
				require.Equal(t, image.Pt(24, 16), image.Pt(p.Width, p.Height))
				return
			}
			require.Equal(t, []byte{8, 2}, stored[24:26], "8 bits of RGB")
			require.NotContains(t, string(stored), "acTL")
			got, format, err := image.Decode(bytes.NewReader(stored))
			require.NoError(t, err)
			require.Equal(t, "png", format)
			want, _, err := image.Decode(bytes.NewReader(all[name+".want.png"]))
			require.NoError(t, err)
			require.Equal(t, want.Bounds(), image.Rect(0, 0, p.Width, p.Height))
			tolerance := 0.0
			if strings.HasSuffix(name, ".jpg") {
				tolerance = 3 // decoders of JPEG round in other ways
			}
			for y := range p.Height {
				for x := range p.Width {
					require.InDeltaSlice(t, rgb(want.At(x, y)), rgb(got.At(x, y)), tolerance, "at %d, %d", x, y)
				}
			}
		})
	}
}

func rgb(c color.Color) []uint32 {
	r, g, b, _ := c.RGBA()
	return []uint32{r >> 8, g >> 8, b >> 8}
}

// sized returns a PNG whose head claims a size.
func sized(t *testing.T, width, height uint32) []byte {
	data := picturetest.PNG(t, 1, 1, 0)
	binary.BigEndian.PutUint32(data[16:], width)
	binary.BigEndian.PutUint32(data[20:], height)
	binary.BigEndian.PutUint32(data[29:], crc32.ChecksumIEEE(data[12:29]))
	return data
}

func TestBadPicturesAreRefused(t *testing.T) {
	all := files(t)
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"nothing":            {nil, "is empty, with 0 bytes"},
		"text":               {[]byte("BMW makes cars"), "not a picture"},
		"SVG":                {[]byte(`<?xml version="1.0"?><!-- a --> <svg width="1"/>`), "in SVG"},
		"a cut PNG":          {all["same.png"][:len(all["same.png"])-20], "PNG file is cut"},
		"a cut JPEG":         {all["same.jpg"][:len(all["same.jpg"])-20], "JPEG file is cut"},
		"a cut WebP":         {all["same.webp"][:len(all["same.webp"])-20], "WebP file is cut"},
		"a cut TIFF":         {all["turned.tiff"][:len(all["turned.tiff"])-20], "TIFF file is cut"},
		"a BMP with 16 bits": {slices.Concat(all["plain.bmp"][:28], []byte{16}, all["plain.bmp"][29:]), "does not decode"},
		"a cut head":         {all["same.png"][:20], "PNG file is cut"},
		"too many pixels":    {sized(t, 10_000, 5_001), "10000×5001 pixels, and the limit is 50000000"},
		"too many bytes":     {append(all["same.png"], make([]byte, picture.MaxBytes)...), "limit is 33554432"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := picture.New(c.data)
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := picture.Check(sized(t, 10_000, 5_000))
	require.NoError(t, err)
}

func TestDataURLs(t *testing.T) {
	data := files(t)["same.jpg"]
	p, err := picture.New(data)
	require.NoError(t, err)
	bare := base64.StdEncoding.EncodeToString(data)
	url, err := picture.AppendURL(nil, p)
	require.NoError(t, err)
	require.Equal(t, "data:image/jpeg;base64,"+bare, string(url))
	for _, text := range []string{string(url), bare, "data:image;base64," + bare[:76] + "\n" + bare[76:] + "\n"} {
		got, err := picture.DecodeBase64(text)
		require.NoError(t, err)
		require.Equal(t, data, got)
	}
	_, err = picture.DecodeBase64("data:image/svg+xml,<svg/>")
	require.ErrorContains(t, err, "not in base64")
	_, err = picture.DecodeBase64("data:image/png;base64,?")
	require.ErrorContains(t, err, "not valid base64")
}

func TestAStoreKeepsEachPictureOnce(t *testing.T) {
	run := t.TempDir()
	store := picture.NewStore(run)
	require.NoDirExists(t, filepath.Join(run, picture.Folder))
	red, blue := picturetest.New(t, 8, 8, 0xff), picturetest.New(t, 8, 8, 0xff0000)
	want := bytesOf(t, red)
	var all errgroup.Group
	for range 8 {
		all.Go(func() error { return store.Offload(red) })
		all.Go(func() error { return store.Put(blue) })
	}
	require.NoError(t, all.Wait())
	entries, err := os.ReadDir(filepath.Join(run, picture.Folder))
	require.NoError(t, err)
	require.Len(t, entries, 2)
	require.Equal(t, want, bytesOf(t, red))
	require.Equal(t, want, bytesOf(t, picture.NewStore(run).Attach(rollout.Picture{SHA256: red.SHA256})))

	// Only the picture that was offloaded has left the memory.
	for _, p := range []rollout.Picture{red, blue} {
		require.NoError(t, os.WriteFile(filepath.Join(run, picture.Folder, p.SHA256), []byte("other"), 0o644))
	}
	_, err = red.Bytes()
	require.ErrorContains(t, err, "is damaged")
	require.NotEmpty(t, bytesOf(t, blue))
}

func TestPutReplacesADamagedFile(t *testing.T) {
	run := t.TempDir()
	store := picture.NewStore(run)
	p := picturetest.New(t, 8, 8, 1)
	want := bytesOf(t, p)
	_, err := store.Read(p.SHA256)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.ErrorContains(t, err, picture.Remedy)
	require.NoError(t, store.Put(p))
	for name, damaged := range map[string][]byte{"cut": want[:20], "of equal size": make([]byte, len(want))} {
		require.NoError(t, os.WriteFile(filepath.Join(run, picture.Folder, p.SHA256), damaged, 0o644))
		require.False(t, store.Has(p.SHA256), name)
		require.ErrorContains(t, store.Put(store.Attach(p)), picture.Remedy, "%s: nobody has the right bytes", name)
		require.NoError(t, store.Put(p), name)
		require.Equal(t, want, bytesOf(t, store.Attach(p)), name)
	}
}

func TestAStoreTakesOnlyTrueHashes(t *testing.T) {
	run := t.TempDir()
	store := picture.NewStore(run)
	require.NoError(t, os.WriteFile(filepath.Join(run, "run.json"), nil, 0o644))
	_, err := store.Read("../run.json")
	require.ErrorContains(t, err, "is not the SHA-256")
	require.ErrorIs(t, err, os.ErrNotExist)
	p := picturetest.New(t, 8, 8, 1)
	require.ErrorContains(t, store.Put(rollout.Picture{SHA256: p.SHA256}), "without its bytes")
	p.SHA256 = picturetest.New(t, 8, 8, 2).SHA256
	require.ErrorContains(t, store.Put(p), "another hash")
}

func FuzzNew(f *testing.F) {
	for _, data := range files(f) {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := picture.New(data)
		if err != nil {
			return
		}
		again, err := picture.New(bytesOf(t, p))
		require.NoError(t, err)
		require.Equal(t, p.SHA256, again.SHA256)
	})
}
