# A stream between two nodes waits during a link failure, and then resumes.
# Needs test traffic: rap mesh set --synthetic on
name: streams survive
steps:
  - leader: elsewhere
  - stream: leader
    for: 10s
  - wait: 2s
  - inject: partition
    nodes: here
    from: leader
    for: 8s
  - expect: streams survive
  - expect: leader within 15s
  - expect: nothing acknowledged is lost
