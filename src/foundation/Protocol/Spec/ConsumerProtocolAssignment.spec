data ConsumerProtocolAssignment 0-3 flexible none
  AssignedPartitions []TopicPartition 0+                      # the partitions the member has
    Topic string 0+                                           # the topic
    Partitions []int32 0+                                     # the partitions, from 0
  UserData bytes 0+ null 0+ = null                            # bytes that the assignor alone understands, null for none
