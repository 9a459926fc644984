---
# A disk of the servers' own for data, by its device; empty for none. It must carry an ext4, xfs or btrfs file system already:
# nothing here ever formats a disk.
depbench_disk_device: ""
# Where it is mounted: give it as `login: {state_dir: …, require_mount: true}` in the experiment.
depbench_disk_mount: /srv/depbench
