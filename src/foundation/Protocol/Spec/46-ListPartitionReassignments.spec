api 46 ListPartitionReassignments 0-0 flexible 0+

request
  TimeoutMs int32 0+ = 60000                                  # how long the broker may take, in ms
  Topics []ListPartitionReassignmentsTopics 0+ null 0+ = null  # the topics wanted, null for all that move
    Name string 0+                                            # the topic
    PartitionIndexes []int32 0+                               # the partitions, from 0

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
  Topics []OngoingTopicReassignment 0+                        # one entry a topic
    Name string 0+                                            # the topic
    Partitions []OngoingPartitionReassignment 0+              # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      Replicas []int32 0+                                     # the brokers that hold the partition, those coming and going included
      AddingReplicas []int32 0+                               # the replicas that a reassignment adds
      RemovingReplicas []int32 0+                             # the replicas that a reassignment removes
