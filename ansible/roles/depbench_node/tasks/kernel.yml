---
# Some kernels have them all in one package, and no other.
- name: Packages of kernel modules
  ansible.builtin.apt:
    name: "{{ depbench_node_module_packages }}"
  register: depbench_node_modules_brought
  failed_when: depbench_node_modules_brought is failed and 'No package matching' not in depbench_node_modules_brought.msg
  when: depbench_node_module_packages | length > 0

- name: Time synchronisation
  ansible.builtin.apt:
    name: "{{ depbench_node_time_package }}"
  when: depbench_node_time_package | length > 0

- name: Kernel modules at every start
  ansible.builtin.copy:
    dest: /etc/modules-load.d/depbench.conf
    content: "{{ depbench_node_modules | join('\n') }}\n"
    owner: root
    group: root
    mode: "0644"
  when: depbench_node_modules | length > 0

# Not changed when it is there already, loaded or built into the kernel. What is missing `depbench check` says.
- name: Kernel modules now
  ansible.builtin.command: "modprobe --first-time {{ item }}"
  loop: "{{ depbench_node_modules }}"
  register: depbench_node_modprobe
  changed_when: depbench_node_modprobe.rc == 0
  failed_when: false

- name: Governors of the processors
  ansible.builtin.find:
    paths: /sys/devices/system/cpu/cpufreq
    patterns: "policy*"
    file_type: directory
  register: depbench_node_policies
  when: depbench_node_governor | length > 0

- name: Settings at every start
  ansible.builtin.copy:
    dest: /etc/tmpfiles.d/depbench.conf
    content: |
      # For measurements by depbench.
      {% if depbench_node_hugepages | length > 0 %}
      w /sys/kernel/mm/transparent_hugepage/enabled - - - - {{ depbench_node_hugepages }}
      {% endif %}
      {% for policy in depbench_node_policies.files | default([]) %}
      w {{ policy.path }}/scaling_governor - - - - {{ depbench_node_governor }}
      {% endfor %}
    owner: root
    group: root
    mode: "0644"

# Not by a handler: one that a failure of this playbook has skipped is not called the next time.
- name: Settings as they are
  ansible.builtin.command:
    argv: "{{ ['grep', '-s', '', '/dev/null'] + hugepages + governors }}"
  vars:
    hugepages: "{{ ['/sys/kernel/mm/transparent_hugepage/enabled'] if depbench_node_hugepages | length > 0 else [] }}"
    policies: "{{ depbench_node_policies.files | default([]) | map(attribute='path') }}"
    governors: "{{ policies | product(['scaling_governor']) | map('join', '/') }}"
  register: depbench_node_settings
  changed_when: false
  failed_when: false

- name: Settings now
  ansible.builtin.command: systemd-tmpfiles --create /etc/tmpfiles.d/depbench.conf
  changed_when: true
  vars:
    as_wanted: 'enabled:.*\[{{ depbench_node_hugepages }}\]|scaling_governor:{{ depbench_node_governor }}$'
  when: depbench_node_settings.stdout_lines | reject('search', as_wanted) | length > 0
