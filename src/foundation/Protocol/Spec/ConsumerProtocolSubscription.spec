data ConsumerProtocolSubscription 0-3 flexible none
  Topics []string 0+                                          # the topics the member subscribes to
  UserData bytes 0+ null 0+ = null                            # bytes that the assignor alone understands, null for none
  OwnedPartitions []TopicPartition 1+ ignorable               # the partitions the member has now, which a cooperative assignor leaves it where it can
    Topic string 1+                                           # the topic
    Partitions []int32 1+                                     # the partitions, from 0
  GenerationId int32 2+ = -1 ignorable                        # the generation that gave it its partitions, -1 for none
  RackId string 3+ null 3+ = null ignorable                   # where the member is, null where unknown
