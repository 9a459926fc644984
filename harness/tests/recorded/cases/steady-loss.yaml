# Irreplaceable: the run was interrupted after three trials, in which retransmissions happened to fall into the last seconds.
# It measured NATS with `experiments/nats.yaml`, at 200 writes a second and with 1 % of the leader's packets lost.
name: steady-loss
