name: explain-standby
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: planted
      driver: redis
      port: 7000
      durability: fsync
      lists: {all: {each: "{address}"}}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}", --waits-for=last, --rounds=2, --sync=leader]
