# A client with its key from a Secret, which README.md makes. Put your program in place of the shell.
apiVersion: v1
kind: Pod
metadata:
  name: office
spec:
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: office
      image: tangaroa
      imagePullPolicy: IfNotPresent
      command: [sleep, infinity]
      env:
        - { name: TANGAROA_CLUSTER, value: /cluster }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: cluster, mountPath: /cluster, readOnly: true }
  volumes:
    - name: cluster
      secret:
        secretName: office
        # The files belong to root, and only the pod's group may read them: the program refuses a key that all users can read.
        defaultMode: 0440
        items:
          - { key: genesis.json, path: genesis.json }
          - { key: office.key, path: clients/office.key }
