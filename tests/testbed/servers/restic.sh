# An append-only REST server for restic, by rclone. A repository is rest:http://host:pw@ADDRESS:8000/NAME/.
#
# The repositories are in DIR/repos. A client creates its own with `restic init`.
# Debian packages: rclone restic
. "$(dirname "$0")/common.sh"

mkdir repos
background rest rclone serve restic --config /dev/null --addr "$ADDRESS:8000" --user host --pass pw --append-only repos
wait_for_ports 8000
ready
