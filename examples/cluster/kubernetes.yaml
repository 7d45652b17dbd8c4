# Without `completions`, the Job is complete when its workers have ended with the run.
apiVersion: batch/v1
kind: Job
metadata:
  name: focus-work
spec:
  parallelism: 16
  backoffLimit: 100
  template:
    spec:
      restartPolicy: OnFailure # in the same pod, so that the worker finds its log of replies
      automountServiceAccountToken: false
      containers:
        - name: worker
          image: your-image # has the owner's version of focus, Python and your packages
          command: [focus, work, "nats://owner:4222", --dir=/scratch, --set=python.workers=8, --set=sandbox.dir=/scratch/sandboxes]
          securityContext: # what sandboxes need; `focus doctor` in the pod tries them
            runAsUser: 0
            capabilities: {add: [SYS_ADMIN]}
            appArmorProfile: {type: Unconfined} # the default profile forbids mounts
            seccompProfile: {type: RuntimeDefault}
          envFrom:
            - secretRef: {name: focus}
          resources:
            requests: {cpu: "8", memory: 16Gi}
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
      volumes:
        - {name: scratch, emptyDir: {}}
