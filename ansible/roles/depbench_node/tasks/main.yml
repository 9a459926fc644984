---
- name: Packages that faults need
  ansible.builtin.apt:
    name: "{{ depbench_node_packages }}"
    update_cache: true
    cache_valid_time: 86400

- name: Open files
  ansible.builtin.copy:
    dest: /etc/security/limits.d/depbench.conf
    content: |
      * soft nofile {{ depbench_node_open_files }}
      * hard nofile {{ depbench_node_open_files }}
      root soft nofile {{ depbench_node_open_files }}
      root hard nofile {{ depbench_node_open_files }}
    owner: root
    group: root
    mode: "0644"

# The modules, the clock, the huge pages and the governors of a container are those of the machine around it.
- name: Whether this is a container
  ansible.builtin.command: ls /run/systemd/container /run/.containerenv /.dockerenv
  register: depbench_node_container
  changed_when: false
  failed_when: false
  check_mode: false

- name: The kernel
  ansible.builtin.include_tasks: kernel.yml
  when: depbench_node_container.stdout | length == 0
