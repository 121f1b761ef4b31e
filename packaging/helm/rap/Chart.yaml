apiVersion: v2
name: rap
description: RAP nodes that give users access to this Kubernetes cluster under their own identity
type: application
kubeVersion: ">=1.25.0-0"
# packaging/chart.py replaces this line with the version and the appVersion of the release.
version: 0.0.0
