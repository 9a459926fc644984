---
- name: What site.yml brought
  hosts: servers:clients
  become: true
  gather_facts: false
  vars:
    program: "{{ depbench_program_path | default('/usr/local/bin/depbench') }}"
    device: "{{ depbench_disk_device | default('') }}"
    mount: "{{ depbench_disk_mount | default('/srv/depbench') }}"
    states: "{{ ['/var/lib/depbench'] + ([mount] if device | length > 0 else []) }}"
  tasks:
    - name: Undo what runs left
      ansible.builtin.command: "{{ program }} heal --state-dir {{ item | quote }}"
      args:
        removes: "{{ program }}"
      loop: "{{ states }}"
      changed_when: false

    # By what they say a run can still be undone. A depbench that uploads itself is not there to do it.
    - name: Look for journals of runs
      ansible.builtin.find:
        paths: "{{ states | product(['journal']) | map('join', '/') }}"
        patterns: "*.json"
        recurse: true
      register: depbench_journals

    - name: Nothing is left to undo
      ansible.builtin.assert:
        that: depbench_journals.matched == 0
        quiet: true
        fail_msg: >-
          a run on {{ inventory_hostname }} is going on or was never undone
          ({{ depbench_journals.files | map(attribute='path') | first | default('') }}):
          end it, or run `depbench heal FILE` with its experiment, and then this playbook again

    - name: The disk, which keeps what is on it
      when: device | length > 0
      block:
        - name: Unmount it
          ansible.builtin.command: "umount {{ mount | quote }}"
          register: depbench_unmounted
          changed_when: depbench_unmounted.rc == 0
          failed_when: depbench_unmounted.rc != 0 and depbench_unmounted.stderr is not search('not mounted|no mount point')

        - name: Remove the mount
          ansible.builtin.lineinfile:
            path: /etc/fstab
            regexp: '^[^#\s]+\s+{{ mount | regex_escape }}\s'
            state: absent

        # The role makes it where there is none.
        - name: Remove the list of mounts if nothing is left in it
          ansible.builtin.command: find /etc/fstab -size 0 -print -delete
          register: depbench_fstab
          changed_when: depbench_fstab.stdout | length > 0
          failed_when: depbench_fstab.rc != 0 and 'No such file' not in depbench_fstab.stderr

        # On a machine that has no such disk, runs left their empty directories there.
        - name: Remove the mount point
          ansible.builtin.command:
            argv:
              - find
              - "{{ mount }}"
              - -xdev
              - (
              - -path
              - "{{ mount }}/journal/gate"
              - -o
              - -type
              - d
              - -empty
              - )
              - -print
              - -delete
          register: depbench_mount_point
          changed_when: depbench_mount_point.stdout | length > 0
          failed_when: depbench_mount_point.rc != 0 and 'No such file' not in depbench_mount_point.stderr

    - name: Remove what was installed for depbench
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop:
        - /etc/modules-load.d/depbench.conf
        - /etc/security/limits.d/depbench.conf
        - /etc/sudoers.d/depbench
        - /etc/tmpfiles.d/depbench.conf
        - "{{ program }}"

    - name: Remove the copies that depbench brought itself
      ansible.builtin.file:
        path: ~/.cache/depbench
        state: absent
      become: false

    - name: Remove the state directory; of one that is a mount, what is in it
      ansible.builtin.command: find /var/lib/depbench -delete -print
      register: depbench_state
      changed_when: depbench_state.stdout | length > 0
      failed_when: >-
        depbench_state.rc != 0 and
        depbench_state.stderr is not search('/var/lib/depbench.: (No such file|Device or resource busy)')
