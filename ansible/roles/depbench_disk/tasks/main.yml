---
- name: The disk
  when: depbench_disk_device | length > 0
  block:
    - name: The file system on the disk
      ansible.builtin.command: "blkid -o value -s TYPE {{ depbench_disk_device | quote }}"
      register: depbench_disk_found
      changed_when: false
      failed_when: false

    # The name of a device can change at boot.
    - name: The UUID of that file system
      ansible.builtin.command: "blkid -o value -s UUID {{ depbench_disk_device | quote }}"
      register: depbench_disk_uuid
      changed_when: false
      failed_when: false

    - name: The disk is there
      ansible.builtin.assert:
        that: depbench_disk_found.stdout in ['ext4', 'xfs', 'btrfs'] and depbench_disk_uuid.stdout | length > 0
        quiet: true
        fail_msg: "{{ inventory_hostname }} has no {{ depbench_disk_device }} with an ext4, xfs or btrfs file system"

    - name: What is mounted
      ansible.builtin.command:
        argv: [findmnt, --noheadings, --output, UUID, --mountpoint, "{{ depbench_disk_mount }}"]
      register: depbench_disk_mounted
      changed_when: false
      failed_when: false

    - name: No other disk is mounted there
      ansible.builtin.assert:
        that: depbench_disk_mounted.rc != 0 or depbench_disk_uuid.stdout in depbench_disk_mounted.stdout
        quiet: true
        fail_msg: >-
          {{ depbench_disk_mount }} holds another disk than {{ depbench_disk_device }}, whose name may have changed:
          name the disk by its path in /dev/disk/by-id

    - name: The mount point
      ansible.builtin.file:
        path: "{{ depbench_disk_mount }}"
        state: directory
        owner: root
        group: root
        mode: "0700"

    - name: The mount at every start
      ansible.builtin.lineinfile:
        path: /etc/fstab
        regexp: '^[^#\s]+\s+{{ depbench_disk_mount | regex_escape }}\s'
        line: "UUID={{ depbench_disk_uuid.stdout }} {{ depbench_disk_mount }} {{ depbench_disk_found.stdout }} noatime,nofail 0 2"
        create: true # Images of clouds may have none.
        mode: "0644"

    # The module for this is not part of ansible-core. Not by a handler: one that a failure has skipped is not called the
    # next time, and data would silently go to another disk.
    - name: The mount
      ansible.builtin.command: "mount {{ depbench_disk_mount | quote }}" # noqa: command-instead-of-module
      when: depbench_disk_mounted.rc != 0
      changed_when: true

    - name: Closed to others
      ansible.builtin.file:
        path: "{{ depbench_disk_mount }}"
        state: directory
        owner: root
        group: root
        mode: "0700"
