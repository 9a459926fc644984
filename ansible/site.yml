---
- name: Machines that this Ansible can work on
  hosts: servers:clients
  gather_facts: false # It would fail before it could be told why.
  tasks:
    - name: Look for Python
      ansible.builtin.raw: python3 -c 'import sys; print(sys.version_info >= (3, 12))'
      register: site_python_is_new
      changed_when: false
      check_mode: false

    - name: The machine's Python is not too new
      ansible.builtin.assert:
        that: ansible_version.full is version('2.16', '>=') or 'True' not in site_python_is_new.stdout
        quiet: true
        fail_msg: >-
          {{ inventory_hostname }} has Python 3.12 or newer, as Ubuntu 24.04 and Debian 13 have; that needs ansible-core 2.16
          or newer here, and this is {{ ansible_version.full }}: for example `pip install ansible-core` in a virtual environment

- name: Machines for depbench
  hosts: servers:clients
  become: true
  gather_subset: ["!all"]
  pre_tasks:
    - name: The distribution is supported
      ansible.builtin.assert:
        that: ansible_facts['os_family'] == 'Debian'
        quiet: true
        fail_msg: >-
          {{ inventory_hostname }} runs {{ ansible_facts['distribution'] }}, but this playbook supports only Debian and Ubuntu:
          prepare the machine by hand, as ansible/README.md describes
  roles:
    - depbench_node
    - depbench_program

- name: Servers
  hosts: servers
  become: true
  gather_facts: false # They are known from the play before.
  roles:
    - depbench_targets
    - depbench_disk
