package initproc

import "io/fs"

// cachedFolders reads each folder once. The patterns of one listing mostly look into the same few, such as site-packages.
type cachedFolders struct {
	fs.StatFS
	read map[string][]fs.DirEntry
	// room is how many more entries it may keep, so that the init process stays small.
	room int
}

func newCachedFolders(files fs.StatFS, room int) *cachedFolders {
	return &cachedFolders{StatFS: files, read: map[string][]fs.DirEntry{}, room: room}
}

func (c *cachedFolders) ReadDir(name string) ([]fs.DirEntry, error) {
	if entries, ok := c.read[name]; ok {
		return entries, nil
	}
	entries, err := fs.ReadDir(c.StatFS, name)
	size := 1 + len(entries) // an empty folder takes room too
	if err == nil && size <= c.room {
		c.read[name] = entries
		c.room -= size
	}
	return entries, err
}
