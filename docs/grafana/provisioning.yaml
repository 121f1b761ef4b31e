# Copy this file to Grafana's provisioning/dashboards/ folder, and rap.json to the path below.
apiVersion: 1
providers:
  - name: rap
    folder: RAP
    type: file
    options:
      path: /var/lib/grafana/dashboards/rap
