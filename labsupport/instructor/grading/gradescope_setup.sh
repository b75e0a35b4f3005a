#!/bin/sh
# Gradescope runs this once to build the image. It installs what lesson {number} needs, and verifies that the solved
# notebook gets full marks.
set -e
apt-get update
apt-get install -y --no-install-recommends ca-certificates python3 python3-venv
cd "$(dirname "$0")/course"
# The image's Python may be older than the learners', and reject right answers. This one creates .venv, in which every
# later command continues. It is stored beside the course, because submitted code cannot read root's cache.
python=$(LAB_PROGRAMS_DIR="$PWD/../python" python3 -m labsupport.environment.gradescope_python)
"$python" -m labsupport autograde {number} --prove
rm -r solutions
