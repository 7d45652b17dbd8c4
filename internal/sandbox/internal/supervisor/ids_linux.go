package supervisor

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const (
	// unusedID is the first of the host's ids that root gives to sandboxes. It is above the ids of users, of
	// /etc/subuid and of systemd's containers.
	unusedID = 0x7ffd0000
	// maxRanges keeps a map within the page that the kernel reads.
	maxRanges = 100
)

// idMap has the lines of a uid_map or a gid_map.
type idMap = []syscall.SysProcIDMap

// idRange is a run of ids, as this process numbers them.
type idRange struct{ first, size int }

// mapping says which ids of the host the supervisor has.
type mapping struct {
	uids, gids idMap
	// count is the number of users, and of groups, that a sandbox has.
	count int
	// helped says that only newuidmap and newgidmap may write the maps.
	helped bool
}

// chooseMapping returns the mapping with the most ids that this user can have.
func chooseMapping() mapping {
	if os.Geteuid() != 0 {
		m := ownAnd(subordinate("newuidmap", "/etc/subuid"), subordinate("newgidmap", "/etc/subgid"))
		m.helped = m.count > 1
		return m
	}
	uids := insideRanges(readIDMap("/proc/self/uid_map"))
	gids := insideRanges(readIDMap("/proc/self/gid_map"))
	firstUID, spareUIDs := spareIDs(uids)
	firstGID, spareGIDs := spareIDs(gids)
	if !spareUIDs || !spareGIDs {
		// Root of a user namespace, as in a pod with hostUsers: false, often has exactly 65,536 ids.
		return ownAnd(uids, gids)
	}
	// Sandboxes get ids that own nothing on the host, so they can read only those mounted files that all users can.
	// With the id 0 as one more, the supervisor reaches the files of the job. Sandboxes do not get that id.
	return mapping{
		uids:  idMap{{HostID: firstUID, Size: AllIDs}, {ContainerID: AllIDs, Size: 1}},
		gids:  idMap{{HostID: firstGID, Size: AllIDs}, {ContainerID: AllIDs, Size: 1}},
		count: AllIDs,
	}
}

// ownAnd returns the mapping in which this user is root, and the ranges are all others.
// Without ranges, sandboxes have only the user root.
func ownAnd(uids, gids []idRange) mapping {
	users := mapOnto(os.Geteuid(), uids)
	groups := mapOnto(os.Getegid(), gids)
	count := min(AllIDs, countIDs(users), countIDs(groups))
	return mapping{uids: below(count, users), gids: below(count, groups), count: count}
}

// mapOnto returns the map in which own is the id 0, and the ranges follow. The kernel takes no id twice,
// so it leaves out own, and what an earlier range has.
func mapOnto(own int, ranges []idRange) idMap {
	m := idMap{{HostID: own, Size: 1}}
	add := func(first, end int) {
		if first < end && len(m) < maxRanges {
			m = append(m, syscall.SysProcIDMap{ContainerID: countIDs(m), HostID: first, Size: end - first})
		}
	}
	taken := 0
	for _, r := range slices.SortedFunc(slices.Values(ranges), func(a, b idRange) int { return cmp.Compare(a.first, b.first) }) {
		first := max(r.first, taken)
		end := r.first + r.size
		add(first, min(end, own))
		add(max(first, own+1), end)
		taken = max(taken, end)
	}
	return m
}

func countIDs(m idMap) (count int) {
	for _, line := range m {
		count += line.Size
	}
	return count
}

// below returns the part of a map for the ids below count.
func below(count int, m idMap) (part idMap) {
	for _, line := range m {
		line.Size = min(line.Size, count-line.ContainerID)
		if line.Size > 0 {
			part = append(part, line)
		}
	}
	return part
}

// passOn returns the map that gives a sandbox the ids below count of a supervisor whose map is m.
// It has a line for each of these lines, because the kernel refuses a line that spans two of them.
func passOn(count int, m idMap) idMap {
	same := below(count, m)
	for i := range same {
		same[i].HostID = same[i].ContainerID
	}
	return same
}

func readIDMap(file string) (m idMap) {
	text, _ := os.ReadFile(file) // without it, the start fails with a better error
	for line := range strings.Lines(string(text)) {
		var l syscall.SysProcIDMap
		if _, err := fmt.Sscan(line, &l.ContainerID, &l.HostID, &l.Size); err == nil {
			m = append(m, l)
		}
	}
	return m
}

// insideRanges returns the ids that a process with this map has.
func insideRanges(m idMap) (ranges []idRange) {
	for _, line := range m {
		ranges = append(ranges, idRange{line.ContainerID, line.Size})
	}
	return ranges
}

// spareIDs returns the first of 65,536 ids in a row that root can give away. Root of a container may have none.
func spareIDs(ranges []idRange) (first int, ok bool) {
	for _, r := range ranges {
		lowest := max(1, r.first) // never the id 0
		highest := r.first + r.size - AllIDs
		if highest >= lowest {
			return max(lowest, min(unusedID, highest)), true
		}
	}
	return 0, false
}

// subordinate returns the ids that a file such as /etc/subuid gives to this user, if the program that maps them is installed.
func subordinate(program, file string) []idRange {
	if _, err := exec.LookPath(program); err != nil {
		return nil
	}
	names := []string{strconv.Itoa(os.Geteuid())}
	if me, err := user.Current(); err == nil {
		names = append(names, me.Username)
	}
	text, _ := os.ReadFile(file) // it is optional
	return parseSubordinate(string(text), names)
}

// parseSubordinate returns the ranges of subuid(5) that belong to one of these names.
func parseSubordinate(text string, names []string) (ranges []idRange) {
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) != 3 || !slices.Contains(names, fields[0]) {
			continue
		}
		first, firstErr := strconv.ParseUint(fields[1], 10, 32)
		size, sizeErr := strconv.ParseUint(fields[2], 10, 32)
		if firstErr == nil && sizeErr == nil {
			ranges = append(ranges, idRange{int(first), int(size)})
		}
	}
	return ranges
}

// apply lets a process start with the mapping, unless that needs help.
func (m mapping) apply(attr *syscall.SysProcAttr) {
	if m.helped {
		return
	}
	attr.UidMappings = m.uids
	attr.GidMappings = m.gids
	if m.count > 1 {
		attr.GidMappingsEnableSetgroups = true
		attr.Credential = &syscall.Credential{}
	}
}

// helperError says that newuidmap or newgidmap has failed.
type helperError struct{ error }

// writeMap runs newuidmap or newgidmap.
func writeMap(program string, pid int, m idMap) error {
	args := []string{strconv.Itoa(pid)}
	for _, line := range m {
		args = append(args, strconv.Itoa(line.ContainerID), strconv.Itoa(line.HostID), strconv.Itoa(line.Size))
	}
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return helperError{fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(out))}
	}
	return nil
}
