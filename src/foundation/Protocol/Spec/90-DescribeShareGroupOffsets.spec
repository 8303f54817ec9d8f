api 90 DescribeShareGroupOffsets 0-1 flexible 0+

request
  Groups []DescribeShareGroupOffsetsRequestGroup 0+           # one entry a group
    GroupId string 0+                                         # the share group
    Topics []DescribeShareGroupOffsetsRequestTopic 0+ null 0+  # the topics wanted, null for all
      TopicName string 0+                                     # the topic
      Partitions []int32 0+                                   # one entry a partition

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Groups []DescribeShareGroupOffsetsResponseGroup 0+          # one entry a group
    GroupId string 0+                                         # the share group
    Topics []DescribeShareGroupOffsetsResponseTopic 0+        # the topics wanted, null for all
      TopicName string 0+                                     # the topic
      TopicId uuid 0+                                         # the topic's id
      Partitions []DescribeShareGroupOffsetsResponsePartition 0+  # one entry a partition
        PartitionIndex int32 0+                               # the partition, from 0
        StartOffset int64 0+                                  # the first offset in flight: everything below is done with
        LeaderEpoch int32 0+                                  # the leader epoch
        Lag int64 1+ = -1 ignorable                           # how many records are left to deliver, -1 where unknown
        ErrorCode error 0+                                    # what went wrong, 0 for nothing
        ErrorMessage string 0+ null 0+ = null                 # the same in words, null where the code says it all
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+ = null                     # the same in words, null where the code says it all
