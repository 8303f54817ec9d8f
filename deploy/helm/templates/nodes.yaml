{{- $nodes := printf "%s-nodes" .Release.Name }}
{{- $join := list }}
{{- range $i := until (int .Values.nodes) }}
{{- $join = append $join (printf "%s-%d.%s:4053" $nodes $i $nodes) }}
{{- end }}
{{- $external := .Values.external }}
{{- $protocols := list .Values.listener.protocol (and $external.type $external.protocol) }}
{{- if and (has "PLAINTEXT" $protocols) (not .Values.allowOpenListeners) }}
{{- fail "A PLAINTEXT listener lets every client in: set up logins as values-logins.yaml does, or set allowOpenListeners=true." }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $nodes }}
  labels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
spec:
  serviceName: {{ $nodes }}
  replicas: {{ .Values.nodes }}
  # An empty cluster is bootstrapped when all nodes have started. Changes still replace one after the other, each when the one before is ready.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
  template:
    metadata:
      labels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9404"
    spec:
      terminationGracePeriodSeconds: {{ add .Values.safeSeconds 60 }}
      # The variables for a Service named connect or kafka would be taken for settings.
      enableServiceLinks: false
      # With the container's, this meets the Pod Security Standard "restricted". The files on existing volumes belong to these ids.
      securityContext: { runAsNonRoot: true, runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          {{- if .Values.sharedMachines }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
          {{- else }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
          {{- end }}
      # Only a preference, because machines without a zone would otherwise take no pod.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: milena, app.kubernetes.io/instance: {{ .Release.Name }} }
      containers:
        - name: milena
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default "latest" }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # The name of a pod ends in its number, from 0.
          command:
            - bash
            - -c
            - >-
              {{- if $external.type }}
              {{- if eq $external.type "NodePort" }}
              [[ $MACHINE != *:* ]] || MACHINE="[$MACHINE]";
              {{- end }}
              outside=({{ range $i := until (int .Values.nodes) }} {{ include "milena.outside" (list $ $i) | quote }}{{ end }});
              {{- end }}
              exec /opt/milena/milena start --node-id $((${HOSTNAME##*-} + 1)) --data /var/lib/milena/data --metrics-listen 0.0.0.0:9404
              --cluster-listen "$HOSTNAME.{{ $nodes }}:4053" --join {{ join "," $join }}
              --set "listeners={{ .Values.listener.protocol }}://0.0.0.0:{{ .Values.listener.port }}
              {{- if $external.type }},EXTERNAL://0.0.0.0:{{ $external.port }}{{ end }}"
              --set "advertised.listeners={{ .Values.listener.protocol }}://$HOSTNAME.{{ $nodes }}.{{ .Release.Namespace }}.svc:{{ .Values.listener.port }}
              {{- if $external.type }},EXTERNAL://${outside[${HOSTNAME##*-}]}{{ end }}"
              {{- if not (hasKey .Values.settings "broker.rack") }}
              ${ZONE:+"--set=broker.rack=$ZONE"}
              {{- end }}
              "$@"
            - milena
          args:
            {{- if $external.type }}
            {{- $inside := .Values.listener.protocol }}
            - --set=listener.security.protocol.map={{ $inside }}:{{ $inside }},EXTERNAL:{{ $external.protocol | default $inside }}
            {{- end }}
            {{- if .Values.tls.secret }}
            - --set=ssl.keystore.type=PEM
            - --set=ssl.keystore.location=/etc/milena/tls/tls-combined.pem
            - --set=ssl.truststore.type=PEM
            - --set=ssl.truststore.location=/etc/milena/tls/ca.crt
            {{- end }}
            {{- range $name, $value := .Values.settings }}
            {{- /* Helm would print a large number with an exponent, and Kubernetes would replace $(NAME) and $$. */}}
            - {{ printf "--set=%s=%s" $name (include "milena.text" (list $name $value)) | replace "$" "$$" | quote }}
            {{- end }}
          {{- with .Values.variablesSecret }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          env:
            # Kubernetes copies the machine's zone to the pod. Where it does not, the variable is empty.
            - { name: ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            {{- if eq $external.type "NodePort" }}
            - { name: MACHINE, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
            {{- end }}
            {{- if .Values.allowOpenListeners }}
            - { name: MILENA_ALLOW_OPEN_LISTENERS, value: "true" }
            {{- end }}
            {{- with (.Values.ingress).hosts }}
            - { name: MILENA_HTTP_ALLOWED_HOSTS, value: {{ values . | sortAlpha | join "," | quote }} }
            {{- end }}
            {{- $listen := ternary "0.0.0.0:" "127.0.0.1:" .Values.http.enabled }}
            - { name: MILENA_REGISTRY_LISTEN, value: "{{ $listen }}8081" }
            - { name: MILENA_REST_LISTEN, value: "{{ $listen }}8082" }
            - { name: MILENA_CONNECT_LISTEN, value: "{{ $listen }}8083" }
            - { name: MILENA_SQL_LISTEN, value: "{{ $listen }}8088" }
            - { name: MILENA_POSTGRES_LISTEN, value: "{{ if (.Values.postgres).enabled }}0.0.0.0:5432{{ else }}none{{ end }}" }
            - { name: MILENA_CONSOLE_LISTEN, value: "{{ $listen }}9021" }
          ports:
            - { name: kafka, containerPort: {{ .Values.listener.port }} }
            {{- if $external.type }}
            - { name: external, containerPort: {{ $external.port }} }
            {{- end }}
            - { name: metrics, containerPort: 9404 }
          startupProbe:
            httpGet: { path: /health/live, port: metrics }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: metrics }
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: metrics }
            periodSeconds: 5
          lifecycle:
            preStop:
              exec:
                # Waits until the others can do without this node. The image has no program for HTTP.
                command:
                  - bash
                  - -c
                  - |
                    end=$((SECONDS + {{ .Values.safeSeconds }}))
                    while [ $SECONDS -lt $end ]; do
                      exec 3<>/dev/tcp/127.0.0.1/9404 || exit 0
                      printf 'GET /health/safe-to-restart HTTP/1.0\r\n\r\n' >&3
                      read -r _ status _ <&3
                      [ "$status" = 200 ] && exit 0
                      sleep 1
                    done
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/milena }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /etc/milena/tls, readOnly: true }
            {{- end }}
      {{- if .Values.tls.secret }}
      volumes:
        - name: tls
          secret: { secretName: {{ .Values.tls.secret }} }
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
