# Inventories, and what ansible-core 2.14 makes of them: the account, host and port that it starts ssh with, and the key.
# `printed` is what `ansible-inventory --list` prints, on fewer lines.
- what: both forms of a variable are set
  inventory: |
    all:
      vars: {ansible_ssh_host: 192.0.2.99, ansible_user: outer, ansible_private_key_file: /k/plain}
      children:
        servers:
          vars: {ansible_ssh_user: inner, ansible_ssh_private_key_file: /k/ssh}
          hosts:
            s1: {ansible_host: 192.0.2.1, ansible_user: own, ansible_port: 2222, ansible_ssh_port: "2223"}
            s2: {ansible_ssh_host: , ansible_host: 192.0.2.2, ansible_ssh_user: }
        clients: {hosts: {c1: {ansible_ssh_port: 2224}}}
  ansible:
    - server s1 inner@192.0.2.99:2223 /k/ssh
    - server s2 outer@192.0.2.2:- /k/ssh
    - client c1 outer@192.0.2.99:2224 /k/plain
- what: a priority decides only between groups of the same depth
  inventory: |
    all:
      children:
        cloud:
          vars: {ansible_user: cloud, ansible_port: 1, ansible_group_priority: 10}
          children:
            servers: {hosts: {s1: , s2: }, vars: {ansible_user: servers, ansible_port: 2}}
        aaa: {hosts: {s1: }, vars: {ansible_user: aaa, ansible_group_priority: "7"}}
        zzz: {hosts: {s1: , c1: }, vars: {ansible_user: zzz}}
        clients: {hosts: {c1: }, vars: {ansible_user: clients}}
  ansible:
    - server s1 servers@s1:2
    - server s2 servers@s2:2
    - client c1 zzz@c1:-
- what: of groups of the same depth the last by name wins, and a host's own value before all
  inventory: |
    servers: {hosts: {s1: , s2: {ansible_user: own}}, vars: {ansible_user: servers, ansible_port: 22}}
    west: {hosts: {s1: , s2: }, vars: {ansible_user: west}}
    all: {vars: {ansible_user: all, ansible_port: 2200}, hosts: {s2: {ansible_user: last}}}
    clients: {hosts: {c1: }}
  ansible:
    - server s1 west@s1:22
    - server s2 last@s2:22
    - client c1 all@c1:2200
- what: ranges of letters and numbers, with steps, and several in one name
  inventory: |
    servers:
      hosts:
        'n[a:c]':
        'm[1:9:4]':
        'w[08:10]':
        'x[:1]y[a:b].example':
        'Z[y:B]':
    clients: {hosts: {'c[1:2]:2200': , 'd:2201': {ansible_port: 2202}, 'e:2203': , 192.0.2.7: }}
  ansible:
    - server ZA -@ZA:-
    - server ZB -@ZB:-
    - server Zy -@Zy:-
    - server Zz -@Zz:-
    - server m1 -@m1:-
    - server m5 -@m5:-
    - server m9 -@m9:-
    - server na -@na:-
    - server nb -@nb:-
    - server nc -@nc:-
    - server w08 -@w08:-
    - server w09 -@w09:-
    - server w10 -@w10:-
    - server x0ya.example -@x0ya.example:-
    - server x0yb.example -@x0yb.example:-
    - server x1ya.example -@x1ya.example:-
    - server x1yb.example -@x1yb.example:-
    - client 192.0.2.7 -@192.0.2.7:-
    - client c1 -@c1:2200
    - client c2 -@c2:2200
    - client d -@d:2202
    - client e -@e:2203
- what: sections and hosts may be a single name
  inventory: |
    all: {children: {clients: {hosts: c1}, servers: {children: inner}}}
    inner: {hosts: 's[1:2]'}
  ansible:
    - server s1 -@s1:-
    - server s2 -@s2:-
    - client c1 -@c1:-
- what: merge keys give their values to what is not set beside them
  inventory: |
    all:
      vars:
        one: &one {ansible_user: one, ansible_port: 1}
        two: &two {ansible_user: two, ansible_port: 2, ansible_host: 192.0.2.2}
      children:
        servers:
          hosts:
            s1: {<<: *one, ansible_port: 11}
            s2: {<<: [*one, *two]}
            s3: {<<: [*two, *one], ansible_host: 192.0.2.3}
        clients: {hosts: {c1: {ansible_port: 12, <<: *two}}}
  ansible:
    - server s1 one@s1:11
    - server s2 one@192.0.2.2:1
    - server s3 two@192.0.2.3:2
    - client c1 two@192.0.2.2:12
- what: templates of variables that the inventory has
  inventory: |
    all:
      vars:
        net: 192.0.2
        rack: 10.10
        zone: east
        address: "{{ net }}.{{ last }}"
        ansible_host: "{{ address }}"
        ansible_user: "{{zone}}-{{ inventory_hostname }}"
        ssh_port: 22
        ansible_port: "{{ ssh_port }}00"
      children:
        servers: {hosts: {s1: {last: 1}, s2: {last: 2, zone: west}, s3.lan: {last: 3, ansible_user: "{{ inventory_hostname_short }}"}}}
        clients: {hosts: {c1: {ansible_host: "n{{ rack }}-{{ flag }}-{{ whole }}-{{ octal }}-{{ sum }}-{{ big }}.example", flag: yes, whole: 4.0, octal: 010, sum: 1_000, big: 1e3, ansible_port: }}}
  printed: |
    {"_meta": {"hostvars": {
      "c1": {"address": "{{ net }}.{{ last }}", "ansible_host": "n{{ rack }}-{{ flag }}-{{ whole }}-{{ octal }}-{{ sum }}-{{ big }}.example", "ansible_port": null, "ansible_user": "{{zone}}-{{ inventory_hostname }}", "big": "1e3", "flag": true, "net": "192.0.2", "octal": 8, "rack": 10.1, "ssh_port": 22, "sum": 1000, "whole": 4.0, "zone": "east"},
      "s1": {"address": "{{ net }}.{{ last }}", "ansible_host": "{{ address }}", "ansible_port": "{{ ssh_port }}00", "ansible_user": "{{zone}}-{{ inventory_hostname }}", "last": 1, "net": "192.0.2", "rack": 10.1, "ssh_port": 22, "zone": "east"},
      "s2": {"address": "{{ net }}.{{ last }}", "ansible_host": "{{ address }}", "ansible_port": "{{ ssh_port }}00", "ansible_user": "{{zone}}-{{ inventory_hostname }}", "last": 2, "net": "192.0.2", "rack": 10.1, "ssh_port": 22, "zone": "west"},
      "s3.lan": {"address": "{{ net }}.{{ last }}", "ansible_host": "{{ address }}", "ansible_port": "{{ ssh_port }}00", "ansible_user": "{{ inventory_hostname_short }}", "last": 3, "net": "192.0.2", "rack": 10.1, "ssh_port": 22, "zone": "east"}}},
    "all": {"children": ["ungrouped", "servers", "clients"]},
    "clients": {"hosts": ["c1"]},
    "servers": {"hosts": ["s1", "s2", "s3.lan"]}}
  ansible:
    - server s1 east-s1@192.0.2.1:2200
    - server s2 west-s2@192.0.2.2:2200
    - server s3.lan s3@192.0.2.3:2200
    - client c1 east-c1@n10.1-True-4.0-8-1000-1e3.example:-
- what: a host that stands in several places has the values of all of them
  inventory: |
    all:
      hosts: {s1: {ansible_user: first, ansible_port: 2201}}
      children:
        servers: {hosts: {s1: {ansible_user: second}}}
        clients: {hosts: {c1: }}
    extra: {hosts: {s1: {ansible_user: third}, c1: {ansible_user: extra}}}
  ansible:
    - server s1 third@s1:2201
    - client c1 extra@c1:-
- what: a group's variables from several places
  inventory: |
    servers: {hosts: {s1: }, vars: {ansible_user: one, ansible_port: 1}}
    all: {children: {servers: {vars: {ansible_user: two}}, clients: {hosts: {c1: }}}}
  ansible:
    - server s1 two@s1:1
    - client c1 -@c1:-
- what: of groups of the same depth the one with the highest priority wins
  inventory: |
    all:
      children:
        early: {hosts: {s1: , s2: }, vars: {ansible_user: early, ansible_port: 1, ansible_group_priority: "10"}}
        servers: {hosts: {s1: , s2: }, vars: {ansible_user: servers, ansible_port: 2}}
        zone: {hosts: {s1: }, vars: {ansible_user: zone, ansible_group_priority: 9}}
        clients: {hosts: {c1: }}
  ansible:
    - server s1 early@s1:1
    - server s2 early@s2:1
    - client c1 -@c1:-
- what: a priority of 1 is what groups have anyway, and 0 is less
  inventory: |
    early: {hosts: {s1: , s2: }, vars: {ansible_user: early, ansible_group_priority: 1}}
    servers: {hosts: {s1: , s2: }, vars: {ansible_user: servers}}
    zone: {hosts: {s1: }, vars: {ansible_user: zone, ansible_group_priority: 0}}
    clients: {hosts: {c1: }}
  ansible:
    - server s1 servers@s1:-
    - server s2 servers@s2:-
    - client c1 -@c1:-
- what: the longest way from all to a group is its depth
  inventory: |
    all:
      children:
        a: {children: {b: {children: {deep: }}}}
        p: {children: {wide: }}
        q: {children: {wide: }}
        r: {children: {wide: }}
        t: {children: {wide: }}
        wide: {hosts: {s1: , s2: }, vars: {ansible_user: wide}}
        deep: {hosts: {s1: , s2: }, vars: {ansible_user: deep}}
        servers: {hosts: {s1: , s2: }}
        clients: {hosts: {c1: }}
  ansible:
    - server s1 deep@s1:-
    - server s2 deep@s2:-
    - client c1 -@c1:-
- what: an inner group wins over the one around it
  inventory: |
    servers: {children: {a: }}
    a: {hosts: {s1: }, vars: {ansible_user: a}, children: {b: }}
    b: {hosts: {s2: }}
    clients: {hosts: {c1: }}
    ungrouped: {hosts: {x: }, vars: {ansible_user: u}}
  ansible:
    - server s1 a@s1:-
    - server s2 a@s2:-
    - client c1 -@c1:-
- what: the group of the ungrouped says nothing of a host that is in another group
  inventory: |
    ungrouped: {hosts: {s1: {ansible_port: 2201}, s2: }, vars: {ansible_user: nobody}}
    servers: {hosts: {s1: , s2: }}
    clients: {hosts: {c1: }}
  ansible:
    - server s1 -@s1:2201
    - server s2 -@s2:-
    - client c1 -@c1:-
- what: zeros, quotes and underscores in a port
  inventory: |
    servers: {hosts: {s1: {ansible_port: "2222"}, s2: {ansible_port: 2_222}, s3: {ansible_port: 2222.0}, s4: {ansible_port: " 2222 "}}}
    clients: {hosts: {c1: {ansible_port: 0x8ae}}}
  ansible:
    - server s1 -@s1:2222
    - server s2 -@s2:2222
    - server s3 -@s3:2222
    - server s4 -@s4:2222
    - client c1 -@c1:2222
