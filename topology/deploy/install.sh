#!/bin/sh
# Makes the machines match this folder, over SSH. `install --help` has the other forms.
exec downpour install "$(dirname -- "$0")" "$@"
