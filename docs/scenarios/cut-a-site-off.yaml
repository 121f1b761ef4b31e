# This authority is isolated. It refuses writes, and afterwards has the writes that the others committed.
name: cut a site off
steps:
  - inject: partition
    nodes: here
    for: 15s
  - expect: refused in the minority
  - wait: 15s
  - expect: leader within 20s
  - expect: nothing acknowledged is lost
