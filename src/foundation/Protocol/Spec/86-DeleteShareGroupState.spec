api 86 DeleteShareGroupState 0-0 flexible 0+

request
  GroupId string 0+                                           # the share group
  Topics []DeleteStateData 0+                                 # one entry a topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      Partition int32 0+                                      # the partition, from 0

response
  Results []DeleteStateResult 0+                              # one entry a thing asked for
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionResult 0+                           # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+ = null                   # the same in words, null where the code says it all
