#cloud-config
# Enrols a host at its first boot, if its image has the package. Replace TOKEN with an auto-approving token:
#   rap token create --auto-approve --uses 100 --ttl 7d --name 'web-*' --from 10.0.0.0/8
# The node takes the host's name. To see the result, run: journalctl -u rap-enrol
write_files:
  - path: /etc/rap/token
    permissions: "0600"
    content: |
      TOKEN
# If the image does not have the package, install it before this command:
runcmd:
  - ["systemctl", "start", "--no-block", "rap-enrol"]
