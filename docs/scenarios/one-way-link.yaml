# The leader's outgoing packets are lost. It still receives packets, so the failure is hard for it to detect.
name: one-way link
steps:
  - leader: elsewhere
  - inject: partition
    nodes: leader
    one_way: true
    for: 20s
  - expect: leader within 15s
  - wait: 20s
  - expect: leader within 10s
  - expect: nothing acknowledged is lost
