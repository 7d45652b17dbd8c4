package secret

import "strings"

// URL returns an address without its password and keys, to be stored or shown.
func URL(address string) string {
	masked, _ := inText(address)
	return masked
}

// Restored undoes [URL] if the stored address is the one that the job has now.
func Restored(stored, now string) string {
	for _, address := range []string{now, strings.TrimRight(now, "/")} {
		if URL(address) == stored {
			return address
		}
	}
	return stored
}
