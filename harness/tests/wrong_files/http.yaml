name: wrong
cluster: {local: {servers: 1}}
targets:
  - command: {name: bare, driver: http, port: 80, durability: memory, start: [store]}
  - command:
      name: own
      driver: http
      port: 80
      durability: memory
      start: [store]
      http:
        write:
          method: put
          path: /kv
          body: '{"value": "{value}"}'
        read:
          method: GET
          path: "kv/{key}"
          headers: {Content-Length: "3", X-Token: "a\r\nb", X-Old: "{value}"}
          json: '{"key": {key}}'
        value: {json: node.value}
        answers: [{means: success}, {status: 99, matches: "(", means: unknown}]
