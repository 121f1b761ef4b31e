# A power failure: all authorities are killed at once, and stay offline for ten seconds.
# Requires a supervisor that restarts them, such as the packaged systemd service.
name: all off at once
steps:
  - inject: kill
    nodes: all
    force: true
    for: 10s
  - wait: 10s
  - expect: leader within 40s
  - expect: nothing acknowledged is lost
