# The Go settings of CI. After `source .ci/goflags.sh`, the builds of your shell share their cache with CI.

# With -trimpath, the build cache holds for a clone in another folder.
# Only a debugger needs DWARF. Arrow's compute kernels take long to optimize, and Parquet hardly calls them.
# cmd/wheel/hook.py gives the compiler the same flags, and so shares the build cache.
focus_flags="-trimpath -gcflags=all=-dwarf=false -ldflags=-w"
focus_flags="$focus_flags '-gcflags=github.com/apache/arrow-go/v18/arrow/compute/...=-dwarf=false -N -l'"
GOFLAGS=$(go env GOFLAGS)
export GOFLAGS="${GOFLAGS%" $focus_flags"} $focus_flags" # once, also if this shell has them already
unset focus_flags

# A release has no cgo. With it, most packages would be compiled twice.
export CGO_ENABLED=0
