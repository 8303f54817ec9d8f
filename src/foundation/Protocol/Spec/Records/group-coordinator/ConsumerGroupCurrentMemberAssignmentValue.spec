record 8 ConsumerGroupCurrentMemberAssignmentValue 0 flexible 0+
  struct TopicPartitions 0+                                   # partitions of one topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []int32 0+                                     # the partitions, from 0
    AssignmentEpochs []int32 0+ null 0+ tag 0 0+              # the member epoch at which each partition was assigned, null where unknown
  MemberEpoch int32 0+                                        # the epoch of the member: which assignment it has come to
  PreviousMemberEpoch int32 0+                                # the member epoch before this one, by which a repeated request is known
  State int8 0+  # 0 stable, and otherwise on its way there: giving up partitions, or waiting for others to
  AssignedPartitions []TopicPartitions 0+                     # the partitions the member has
  PartitionsPendingRevocation []TopicPartitions 0+            # the partitions that the member has still to give up
