# The leader is isolated. The others elect a new leader, and the old one rejoins automatically.
name: lose the leader
steps:
  - leader: elsewhere
  - inject: partition
    nodes: leader
    for: 15s
  - expect: leader within 10s
  - wait: 15s
  - expect: leader within 10s
  - expect: nothing acknowledged is lost
