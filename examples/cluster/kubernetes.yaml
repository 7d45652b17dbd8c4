apiVersion: v1
kind: Service
metadata:
  name: owner
spec:
  selector: {app: focus, role: coordinator}
  ports:
    - {name: queue, port: 4222}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: focus-runs
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 200Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: focus-train
spec:
  backoffLimit: 100
  podReplacementPolicy: Failed # a new coordinator starts only when the old one has ended
  podFailurePolicy: # a restart cannot help if a reward or an environment has given no score
    rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [5]}}
  template:
    metadata:
      labels: {app: focus, role: coordinator}
    spec:
      restartPolicy: Never # the Job starts a new pod, in which train.py continues from its checkpoint
      automountServiceAccountToken: false
      containers:
        - name: coordinator
          image: your-image # has this repository as its working directory
          command:
            - python
            - examples/cluster/train.py
            - --listen=0.0.0.0:4222
            - --set=warnings.unencrypted=ignore # outside a private network, use TLS
            - --out=/runs/train
            - --set=run.metrics=:9464
            - --set=output.max_mib=100000 # the checkpoints need room too
          ports:
            - {name: queue, containerPort: 4222}
            - {name: metrics, containerPort: 9464}
          startupProbe: # the port opens with the job, so the trainer has 30 minutes to load its model
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 180
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          envFrom:
            - secretRef: {name: focus}
          resources:
            requests: {cpu: "8", memory: 16Gi} # add your GPUs as limits
          volumeMounts:
            - {name: runs, mountPath: /runs}
      volumes:
        - name: runs
          persistentVolumeClaim: {claimName: focus-runs}
---
# Without `completions`, the Job is complete when its workers have ended with the run.
apiVersion: batch/v1
kind: Job
metadata:
  name: focus-work
spec:
  parallelism: 16
  backoffLimit: 1000 # the restarts of all workers count together
  template:
    metadata:
      labels: {app: focus, role: worker}
    spec:
      restartPolicy: OnFailure # in the same pod, so that the worker finds its log of replies
      automountServiceAccountToken: false
      containers:
        - name: worker
          image: your-image # has the owner's version of focus, Python and your packages
          command: [focus, work, "nats://owner:4222", --unencrypted, "--metrics=:9464", --dir=/scratch, --set=python.workers=8, --set=sandbox.dir=/scratch/sandboxes]
          ports:
            - {name: metrics, containerPort: 9464}
          livenessProbe: # it also passes while the worker waits for the coordinator or a server
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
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
