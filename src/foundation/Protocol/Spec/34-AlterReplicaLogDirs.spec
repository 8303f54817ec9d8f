api 34 AlterReplicaLogDirs 1-2 flexible 2+

request
  Dirs []AlterReplicaLogDir 0+                                # one entry a directory to move replicas to
    Path string 0+                                            # the log directory, an absolute path
    Topics []AlterReplicaLogDirTopic 0+                       # one entry a topic
      Name string 0+                                          # the topic
      Partitions []int32 0+                                   # the partitions to move there, from 0

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Results []AlterReplicaLogDirTopicResult 0+                  # one entry a thing asked for
    TopicName string 0+                                       # the topic
    Partitions []AlterReplicaLogDirPartitionResult 0+         # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
