api 47 OffsetDelete 0-0 flexible none

request
  GroupId string 0+                                           # the consumer group
  Topics []OffsetDeleteRequestTopic 0+                        # one entry a topic
    Name string 0+                                            # the topic
    Partitions []OffsetDeleteRequestPartition 0+              # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ThrottleTimeMs int32 0+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Topics []OffsetDeleteResponseTopic 0+                       # one entry a topic
    Name string 0+                                            # the topic
    Partitions []OffsetDeleteResponsePartition 0+             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
