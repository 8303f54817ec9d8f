{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
  policyTypes: [Ingress]
  ingress:
    # The nodes reach all of each other's ports.
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
    - ports:
        - { port: {{ .Values.listener.port }} }
        {{- if .Values.external.type }}
        - { port: {{ .Values.external.port }} }
        {{- end }}
        {{- if .Values.http.enabled }}
        {{- range list 8081 8082 8083 8088 9021 }}
        - { port: {{ . }} }
        {{- end }}
        {{- end }}
        {{- if (.Values.postgres).enabled }}
        - { port: 5432 }
        {{- end }}
    {{- /* A rule with an empty list of peers would admit everybody. */}}
    {{- with .Values.networkPolicy.metricsFrom }}
    - { from: {{ toJson . }}, ports: [{ port: 9404 }] }
    {{- end }}
    {{- with .Values.networkPolicy.remotingFrom }}
    - { from: {{ toJson . }}, ports: [{ port: 4053 }] }
    {{- end }}
{{- end }}
