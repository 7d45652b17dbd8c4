package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The fields of /etc/passwd and /etc/group.
const (
	nameField    = 0
	idField      = 2
	gidField     = 3 // of passwd
	membersField = 3 // of group
	homeField    = 5 // of passwd
)

// As returns the image with another user, as USER names one in a Dockerfile. An empty name changes nothing.
func (h *Host) As(ctx context.Context, image Image, user string) (Image, error) {
	if h.isolation == Rented {
		image.user = user
		return image, nil
	}
	return h.as(image, user, func() (users, groups [][]string, err error) { return h.readAccounts(ctx, image) })
}

// As returns a command that runs as a user of this sandbox. An empty name is the USER of the image's Dockerfile.
// A user that the sandbox does not have is an [ErrRefused], because a program there can have removed it.
func (b *Box) As(ctx context.Context, c Cmd, user string) (Cmd, error) {
	if b.rented != nil {
		return b.asRented(ctx, c, user)
	}
	user = cmp.Or(user, b.spec.Image.user, "root")
	image, err := b.host.as(b.spec.Image, user, func() (users, groups [][]string, err error) { return b.accounts(ctx) })
	if errors.Is(err, ErrImage) {
		return c, fmt.Errorf("%w: %v", ErrRefused, err)
	}
	c.image = &image
	return c, err
}

// as calls accounts only if the user is not root.
func (h *Host) as(image Image, user string, accounts func() (users, groups [][]string, err error)) (Image, error) {
	switch user {
	case "":
		return image, nil
	case "root", "0":
		image.UID = 0
		image.GID = 0
		image.Groups = nil
		image.Home = ""
		return image, nil
	}
	users, groups, err := accounts()
	if err != nil {
		return image, err
	}
	ids, home := resolveUser(user, users, groups)
	var numbers []uint32
	for _, id := range ids {
		n, err := strconv.ParseUint(id, 10, 16)
		if err != nil {
			return image, fmt.Errorf("%w: %s has no user %q with ids below 65536", ErrImage, image.Name, user)
		}
		numbers = append(numbers, uint32(n))
	}
	image.UID = numbers[0]
	image.GID = numbers[1]
	image.Groups = numbers[2:]
	image.Home = home
	if count := h.Users(); count > 0 && int(slices.Max(numbers)) >= count && image.UID+image.GID > 0 {
		return image, fmt.Errorf("%w: %s runs as %q, but sandboxes here have no id above %d. Install newuidmap, and give your user 65536 ids in /etc/subuid and /etc/subgid", ErrImage, image.Name, user, count-1)
	}
	return image, nil
}

// readAccounts returns the rows of /etc/passwd and /etc/group in an image.
func (h *Host) readAccounts(ctx context.Context, image Image) (users, groups [][]string, err error) {
	box, err := h.Open(ctx, Spec{Image: image})
	if err != nil {
		return nil, nil, err
	}
	defer box.Close()
	return box.accounts(ctx)
}

func (b *Box) accounts(ctx context.Context) (users, groups [][]string, err error) {
	users, err = b.table(ctx, "/etc/passwd", homeField+1)
	if err != nil {
		return nil, nil, err
	}
	groups, err = b.table(ctx, "/etc/group", membersField+1)
	return users, groups, err
}

// resolveUser returns the ids of "user" or "user:group": the user's, the group's, and the ids of further groups. A name
// that the image lacks is returned as it is, because it may be a number.
func resolveUser(user string, users, groups [][]string) (ids []string, home string) {
	name, group, hasGroup := strings.Cut(user, ":")
	account := lookUp(users, name, []string{nameField: name, idField: name, gidField: "0", homeField: "/"})
	if hasGroup {
		// With a group that is named, the user has no further ones.
		row := lookUp(groups, group, []string{nameField: group, idField: group})
		return []string{account[idField], row[idField]}, account[homeField]
	}
	ids = []string{account[idField], account[gidField]}
	for _, row := range groups {
		if slices.Contains(strings.Split(row[membersField], ","), account[nameField]) {
			ids = append(ids, row[idField])
		}
	}
	return ids, account[homeField]
}

// table returns the lines of a file such as /etc/passwd that have enough fields.
func (b *Box) table(ctx context.Context, name string, fields int) (rows [][]string, err error) {
	text, err := b.Get(ctx, name, 8<<20)
	if errors.Is(err, ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		if row := strings.Split(strings.TrimSpace(line), ":"); len(row) >= fields {
			rows = append(rows, row)
		}
	}
	return rows, err
}

// lookUp returns the row with a name or an id.
func lookUp(rows [][]string, key string, otherwise []string) []string {
	if i := slices.IndexFunc(rows, func(row []string) bool { return row[nameField] == key || row[idField] == key }); i >= 0 {
		return rows[i]
	}
	return otherwise
}
