# A toy store that needs only Python 3. Replace it by your system, and try each change with `depbench check FILE`.
- command:
    name: DRIVER
    start: [python3, "{folder}/example_store.py", "{address}", "{index}", "{others}"]
    lists: {others: {each: "{address}", of: others}} # one argument for each other member
    env: {ACKS: "1"}
    port: 8080
    user: nobody # instead of root
    durability: unknown # or fsync, fsync-one or memory, which `depbench explain` then checks
    leader: {http: "http://{address}:{port}/leader", is: "{address}"} # does this member lead?
    group: {http: "http://{address}:{port}/leader"} # all members must give the same answer
    endpoints: leader
    driver: DRIVER
