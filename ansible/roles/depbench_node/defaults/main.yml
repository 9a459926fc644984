---
# The firewall needs iptables, network faults also need iproute2, and own disks need e2fsprogs.
depbench_node_packages: [iproute2, iptables, e2fsprogs]
# Kernel modules that faults use, and the package that brings them where the distribution has split them off. They are loaded at
# once and at every boot, and missing ones are skipped.
depbench_node_modules: [sch_netem, sch_tbf, ifb, dm_delay]
depbench_node_module_packages: "{{ ['linux-modules-extra-' + ansible_facts['kernel']] if ansible_facts['distribution'] == 'Ubuntu' else [] }}"
# Open files for servers with many clients.
depbench_node_open_files: 65536
# The CPU frequency governor; empty leaves it alone. Machines without governors are left alone.
depbench_node_governor: performance
# Transparent huge pages: `never`, `madvise`, `always`; empty leaves them alone.
depbench_node_hugepages: never
# Keeps the clock; empty when something else does.
depbench_node_time_package: chrony
