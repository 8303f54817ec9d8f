api 73 AssignReplicasToDirs 0-0 flexible 0+

request
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+ = -1                                   # the epoch of the broker's incarnation: the metadata offset of its registration
  Directories []DirectoryData 0+                              # one entry a log directory
    Id uuid 0+                                                # the log directory's id
    Topics []TopicData 0+                                     # one entry a topic
      TopicId uuid 0+                                         # the topic's id
      Partitions []PartitionData 0+                           # one entry a partition
        PartitionIndex int32 0+                               # the partition, from 0

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Directories []DirectoryData 0+                              # one entry a log directory
    Id uuid 0+                                                # the log directory's id
    Topics []TopicData 0+                                     # one entry a topic
      TopicId uuid 0+                                         # the topic's id
      Partitions []PartitionData 0+                           # one entry a partition
        PartitionIndex int32 0+                               # the partition, from 0
        ErrorCode error 0+                                    # what went wrong, 0 for nothing
