# yaml-language-server: $schema=depbench.schema.json
#
# One quorum queue on three members. A write is a confirmed publish, and there are no reads, so nothing checks that the
# messages are delivered. The example requires root, RabbitMQ, Erlang's erl_call and the Python package pika, and was tested
# with RabbitMQ 4.2. It uses the default login, so keep it on a private network.
#
# A publish is confirmed when a majority has synced it, so one slow follower should cost the leader's clients nothing.

name: rabbitmq
description: A quorum queue of RabbitMQ with one slow follower.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - command:
      name: rabbitmq
      driver: adapter
      adapter: {command: [python3, "{folder}/rabbitmq_adapter.py"]}
      port: 5672
      durability: fsync
      endpoints: leader
      lists:
        nodes: {each: "'rabbit@{address}'", between: ","}
      env:
        HOME: "{data}"
        ERL_INETRC: "{data}/inetrc"
        RABBITMQ_NODENAME: "rabbit@{address}"
        RABBITMQ_USE_LONGNAME: "true"
        RABBITMQ_CONFIG_FILE: "{data}/rabbitmq.config"
        RABBITMQ_ENABLED_PLUGINS_FILE: "{data}/plugins"
        RABBITMQ_MNESIA_BASE: "{data}/db"
        RABBITMQ_LOG_BASE: "{data}/log"
        RABBITMQ_LOGS: "-"
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "+S 1:1 -setcookie onlyfortests"
      files:
        # This keeps Erlang from asking a name server.
        inetrc: "{lookup, [file]}.\n"
        plugins: "[].\n"
        rabbitmq.config: "[{rabbit, [{loopback_users, []}, {cluster_nodes, {[{nodes}], disc}}]}].\n"
      start: [rabbitmq-server]
      start_within: 4m
      form: [python3, "{folder}/rabbitmq_adapter.py", "{address}", "{port}"]
      # rabbitmqctl starts a virtual machine, which costs too much for a question that is asked every second.
      role:
        command: &state [erl_call, -address, "{address}:25672", -R, -c, onlyfortests, -a, "ra key_metrics [{'%2F_bench','rabbit@{address}'}]"]
        matches: '\bstate => (\w+)'
      term: {command: *state, matches: '\bterm => (\d+)'}
      group: {command: *state, matches: "membership => voter"}

workload: {clients: 4, think: 20ms, write: 100%}
phases: {warmup: 3s, baseline: 7s, fault: 10s}
faults:
  - {name: slow, type: {net.delay: {delay: 200ms}}, on: {role: follower}}
expect:
  - never: stays-down
  - never: needless-election
