record 13 ShareGroupTargetAssignmentMemberValue 0 flexible 0+
  TopicPartitions []TopicPartition 0+                         # partitions by topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []int32 0+                                     # one entry a partition
