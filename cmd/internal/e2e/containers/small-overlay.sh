#!/bin/sh
# Mounts an overlay at /small/root whose files are in /small, and runs a command.
set -e
mkdir /small/lower /small/upper /small/work /small/root
mount -t overlay -o lowerdir=/small/lower,upperdir=/small/upper,workdir=/small/work small /small/root
exec "$@"
